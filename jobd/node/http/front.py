"""The first middleware on every HTTP port: request ids, error responses and origin checks.

- Every request gets an id, and every error is a problem document. Tracebacks never leak.
- For every method, the `Host` header must be on the allow-list (DNS rebinding: CVE-2026-27482,
  CVE-2025-62593).
- For every method, a foreign `Origin` or a cross-site fetch is rejected. Following a link from
  another site is allowed, and so is a desktop app's request to a server.

These share one middleware because every additional middleware slows down every request.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Callable, Iterable
from typing import Final
from urllib.parse import urlsplit

from aiohttp import web
from aiohttp.typedefs import Handler, Middleware
from msgspec.structs import replace

from actors.core.security.url_policy import Networks
from actors.errors import Forbidden, InvalidInput, JobdError, NotFound
from jobd.api.base.audit import Origin
from jobd.api.base.exchange import PREFIX
from jobd.api.base.problem import ProblemDetails, problem_of
from jobd.node.http.callers import remote_of
from jobd.node.http.connections import note_arrival
from jobd.node.http.dispatch import respond_problem
from jobd.node.http.exchange import EXCHANGE, Exchange
from jobd.node.http.model_clients import refusal_for_ollama
from jobd.node.http.tracing import RequestTrace, random_hex
from jobd.node.span import Span

_log: Final = logging.getLogger("jobd.node.http")

SAFE: Final = frozenset(("GET", "HEAD"))
_LOOPBACK: Final = frozenset(("127.0.0.1", "localhost", "[::1]"))
_REQUEST_ID: Final = re.compile(r"[A-Za-z0-9._-]{1,64}")
_PORT: Final = re.compile(r":[0-9]{1,5}\Z")
_IN_SERVER: Final = re.compile(f"{PREFIX}/servers/[^/]+/")
_SECURITY_HEADERS: Final = {
    "Cache-Control": "no-store",
    "Content-Security-Policy": "default-src 'none'; frame-ancestors 'none'",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
}


def front(
    allowed_hosts: Iterable[str],
    refused: Callable[[web.Request, str], None],
    trusted_proxies: Networks = (),
    record: Callable[[Span], None] | None = None,
) -> Middleware:
    """Return the middleware, which calls `refused` with each rejected request and the reason.

    It passes the span of every request whose trace is sampled to `record`.
    """
    hosts = _LOOPBACK | {_without_port(name) for name in allowed_hosts}

    @web.middleware
    async def serve(request: web.Request, handler: Handler) -> web.StreamResponse:
        asked = request.headers.get("X-Request-ID")
        request_id = asked if asked and _REQUEST_ID.fullmatch(asked) else random_hex(8)
        origin = Origin("http", remote_of(request, trusted_proxies), request_id)
        exchange = request[EXCHANGE] = Exchange(origin, note_arrival(request))
        with RequestTrace(request, record) as trace:
            try:
                _check_site(request, hosts, refused)
                response = await handler(request)
            except ConnectionResetError:
                if request.transport is not None and not request.transport.is_closing():
                    raise
                return web.Response()  # the client has left, and aiohttp would log a traceback
            except Exception as error:
                if exchange.is_answered:  # a stream has begun: the connection is broken off
                    _log.warning("request %s: %s ended by %r", request_id, request.path, error)
                    raise
                response = _answer(error, request, request_id)
            trace.status = response.status
            return response

    return serve


async def add_security_headers(request: web.Request, response: web.StreamResponse) -> None:
    """Add the security headers to every response, including streams (`on_response_prepare`)."""
    headers = response.headers
    for name, value in _SECURITY_HEADERS.items():
        headers.setdefault(name, value)
    headers["Server"] = "jobd"
    exchange = request.get(EXCHANGE)  # None: it was refused before the front
    headers["X-Request-ID"] = exchange.origin.request if exchange is not None else ""
    if exchange is not None:
        exchange.is_answered = True
        exchange.note_answer()


def _answer(error: Exception, request: web.Request, request_id: str) -> web.StreamResponse:
    if isinstance(error, JobdError):
        return _respond(problem_of(error, instance=request_id), request)
    if isinstance(error, web.HTTPException):
        return error if error.status < 400 else _from_http(error, request, request_id)
    _log.error("request %s: %s %s", request_id, request.method, request.path, exc_info=error)
    broken = JobdError(f"internal error; look for request {request_id} in the node's log")
    return _respond(problem_of(broken, instance=request_id), request)


def _respond(problem: ProblemDetails, request: web.Request) -> web.Response:
    if request.path.startswith(f"{PREFIX}/servers/"):
        if problem.status == 401 and (refusal := refusal_for_ollama(request)) is not None:
            return refusal
        message = ". ".join(filter(None, (problem.detail or problem.title, problem.remedy)))
        problem = replace(problem, message=message)
    return respond_problem(problem)


def _from_http(error: web.HTTPException, request: web.Request, request_id: str) -> web.Response:
    if isinstance(error, web.HTTPMethodNotAllowed):
        wrong: JobdError = InvalidInput(f"this path does not support {error.method}")
        response = _respond(
            problem_of(wrong, code="method_not_allowed", instance=request_id), request
        )
        response.headers["Allow"] = error.headers["Allow"]
        return response
    if error.status == 404:
        return _respond(problem_of(NotFound("no such route"), instance=request_id), request)
    return _respond(
        ProblemDetails(
            type="about:blank",
            title=error.reason,
            status=error.status,
            instance=request_id,
        ),
        request,
    )


def _check_site(
    request: web.Request, allowed: frozenset[str], refused: Callable[[web.Request, str], None]
) -> None:
    """Raise Forbidden for a request to another host (DNS rebinding) or from another site."""
    hosts = request.headers.getall("Host", ())
    if len(hosts) != 1 or _without_port(hosts[0]) not in allowed:
        refused(request, "host")
        raise Forbidden(
            f"the host {', '.join(hosts) or '(none)'} is not one of this node's names",
            remedy="Use 127.0.0.1 or localhost, or add the host to http.allowed_hosts.",
        )
    if _is_foreign(request, hosts[0]) and not _is_from_app(request):
        refused(request, "origin")
        raise Forbidden(
            "cross-site requests are not allowed",
            remedy="A reverse proxy must pass on the Host header. An app with its own origin can "
            "call only a server, with a bearer token and without cookies.",
        )


def _is_from_app(request: web.Request) -> bool:
    """A web page can't send a bearer token here, because the node approves no CORS preflight."""
    return (
        _IN_SERVER.match(request.rel_url.raw_path) is not None
        and request.headers.get("Authorization", "").lower().startswith("bearer ")
        and "Cookie" not in request.headers
    )


def _without_port(host: str) -> str:
    return _PORT.sub("", host.strip().lower())


def _is_foreign(request: web.Request, host: str) -> bool:
    headers = request.headers
    for origin in headers.getall("Origin", ()):
        if _host_of(origin) != host.strip().lower():
            return True
    if headers.get("Sec-Fetch-Site", "none") in ("same-origin", "none"):
        return False
    followed_link = request.method in SAFE and headers.get("Sec-Fetch-Mode") == "navigate"
    return not followed_link


def _host_of(origin: str) -> str:
    """Return the host and port of an origin, or "" if the origin is invalid."""
    try:
        return urlsplit(origin).netloc.lower()
    except ValueError:  # half an IPv6 address
        return ""
