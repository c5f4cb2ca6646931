"""Pass an HTTP request through a tunnel to a server, and stream its response back.

The route shares its origin with the admin UI, and a server is only as trustworthy as its job.

- The server gets no credential of the client, and can't set anything that outlives the response,
  such as a cookie.
- Every response is sandboxed, so a browser runs no script of the server with the UI's origin.
- A request is sent once. If the response is cut short, so is the client's connection.
- The tunnel closes when the client hangs up or its token ends, which tells the server to stop.
- The server can't instruct a reverse proxy in front of the node, which would act outside the
  sandbox.
"""

from __future__ import annotations

import asyncio
import fnmatch
import logging
import re
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Final

import aiohttp
from aiohttp import web
from aiohttp.client_proto import ResponseHandler
from multidict import CIMultiDict, CIMultiDictProxy
from yarl import URL

from actors.errors import InvalidInput, JobdError, ServerFailed, Unavailable
from actors.model.token import parse_token
from jobd.api.routing.call import Proxied
from jobd.api.routing.validity import Validity
from jobd.node.http.connections import note_arrival
from jobd.node.http.exchange import EXCHANGE
from jobd.node.http.locations import forwarded_prefix, location_in_server
from jobd.node.http.model_clients import own_key_error
from jobd.tunnel.ends import End, SocketEnd, splice, unless

_log: Final = logging.getLogger("jobd.node.http")
_HOST: Final = "localhost"  # Jupyter and Ollama reject other names
_PREFIX_SEGMENTS: Final = len(("", "api", "v1", "servers", "NAME"))
_LOOK_S: Final = 0.25
_FRAMING: Final = ("Content-Length", "Transfer-Encoding")
_HOP_BY_HOP: Final = (
    "connection",
    "keep-alive",
    "proxy-*",
    "te",
    "trailer",
    "transfer-*",
    "upgrade",
)
_FOR_THE_NODE: Final = ("authorization", "cookie", "expect", "host", "origin")
_FOR_BROWSERS: Final = (
    "access-control-*",
    "alt-svc",
    "clear-site-data",
    "content-security-policy*",
    "cross-origin-*",
    "nel",
    "referrer-policy",
    "report-to",
    "reporting-endpoints",
    "service-worker-allowed",
    "set-cookie*",
    "strict-transport-security",
    "www-authenticate",
    "x-content-type-options",
)
_FOR_PROXIES: Final = (
    *("*cache-control", "edge-control", "surrogate-*"),  # caches and CDNs
    *("x-accel-*", "x-envoy-*", "x-lighttpd-*", "x-litespeed-*"),
    *("fly-replay*", "x-reproxy-*", "x-sendfile*"),  # "respond with this resource instead"
)


def _kept(*patterns: str) -> re.Pattern[str]:
    return re.compile("|".join(map(fnmatch.translate, (*_HOP_BY_HOP, "x-jobd-*", *patterns))))


_KEPT_FROM_SERVER: Final = _kept(*_FOR_THE_NODE)
_KEPT_FROM_CLIENT: Final = _kept(*_FOR_BROWSERS, *_FOR_PROXIES)
_GARBLED: Final = "its response is not HTTP, or has a header of more than 8 KB"
_ESCAPED_BYTE: Final = re.compile(r"[\udc80-\udcff]")
_ENCODE_IT: Final = "Encode its value as UTF-8, or use `jobctl job forward` instead."
_SANDBOX: Final = "sandbox; default-src 'none'; frame-ancestors 'none'"


async def proxy(request: web.Request, proxied: Proxied, validity: Validity) -> web.StreamResponse:
    """Return once the server's response has been passed on. Raises JobdError before it begins."""
    if "websocket" in request.headers.get("Upgrade", "").lower():
        raise InvalidInput(
            "this route doesn't pass WebSockets on", remedy="Use `jobctl job forward` instead."
        )
    if name := _not_utf8(_without(request.headers, _KEPT_FROM_SERVER)):
        raise InvalidInput(f"the header {name} is not UTF-8", remedy=_ENCODE_IT)
    response, connected = web.StreamResponse(), asyncio.Event()
    try:
        async with unless(partial(_hang_up, request, connected)):
            await validity.during(_exchange(request, proxied, response, connected))
    except JobdError:
        if not response.prepared:
            raise
        if request.transport is not None:
            request.transport.close()  # so that the client sees that the body was cut short
    return response


async def _hang_up(request: web.Request, connected: asyncio.Event) -> JobdError:
    while request.transport is not None and not request.transport.is_closing():
        await asyncio.sleep(_LOOK_S)  # aiohttp tells a handler nothing when its client is gone
    if not connected.is_set():
        _log.warning(
            "a client stopped waiting for %s before the server was ready; try again, or raise the "
            "client's timeout (in Open WebUI, AIOHTTP_CLIENT_TIMEOUT_MODEL_LIST)",
            request.rel_url.raw_path,
        )
    return Unavailable("the client has hung up")


async def _exchange(
    request: web.Request, proxied: Proxied, response: web.StreamResponse, connected: asyncio.Event
) -> None:
    *prefix, rest = request.rel_url.raw_path.split("/", _PREFIX_SEGMENTS)
    root = "/".join(prefix)
    pairs = request.rel_url.raw_query_string.split("&")
    query = "&".join(pair for pair in pairs if not _has_token(request, pair))
    url = URL.build(scheme="http", host=_HOST, path=f"/{rest}", query_string=query, encoded=True)
    async with proxied.opening as far, _session_over(far) as (session, broken):
        connected.set()
        try:
            async with session.request(
                request.method,
                url,
                headers=_headers_for_server(request, root),
                data=proxied.body if request.can_read_body else None,
                allow_redirects=False,
            ) as answer:
                await _pass_back(request, answer, response, root)
                is_framed = any(name in answer.headers for name in _FRAMING)
                if broken.is_set() and not is_framed:  # aiohttp took the break for the body's end
                    raise aiohttp.ServerDisconnectedError
                await response.write_eof()
        except aiohttp.ClientError as error:
            if isinstance(error.__cause__, JobdError):  # from the request's body
                raise error.__cause__ from None
            is_garbled = isinstance(error, aiohttp.ClientResponseError)
            cause = _GARBLED if is_garbled else "the connection broke"
            raise ServerFailed(
                f"the server {prefix[-1]} got the request, but {cause}",
                remedy=f"Read its log with `jobctl job logs {prefix[-1]}`.",
            ) from None


def _has_token(request: web.Request, text: str) -> bool:
    """Return whether a text repeats the secret of the client's token, if the client has a token."""
    token = parse_token(request.headers.get("Authorization", "").partition(" ")[2].strip())
    return token is not None and token[1] in text


def _headers_for_server(request: web.Request, root: str) -> CIMultiDict[str]:
    """Leave out every copy of the token, and tell the server how the client addresses it."""
    passed = _without(request.headers, _KEPT_FROM_SERVER)
    headers = CIMultiDict((name, value) for name, value in passed if not _has_token(request, value))
    headers.add("Via", f"{request.version.major}.{request.version.minor} jobd")
    headers.setdefault("X-Forwarded-Host", request.host)
    headers.setdefault("X-Forwarded-Proto", request.scheme)
    headers["X-Forwarded-For"] = request[EXCHANGE].origin.remote
    headers["X-Forwarded-Prefix"] = forwarded_prefix(request) + root
    return headers


def _relocated(request: web.Request, root: str, location: str) -> str:
    """Keep a redirect within the server, whichever of the forwarded headers it was built from."""
    origin = f"https?://(?:{_HOST}|{re.escape(request.host)})"
    told = re.escape(forwarded_prefix(request) + root)
    own = re.fullmatch(f"(?:{origin})?(?:{told})?(/(?!/).*)", location)
    return location_in_server(request, root, own[1]) if own else location


async def _pass_back(
    request: web.Request, answer: aiohttp.ClientResponse, response: web.StreamResponse, prefix: str
) -> None:
    if name := _not_utf8(_without(answer.headers, _KEPT_FROM_CLIENT)):
        message = f"the server has responded, but its header {name} is not UTF-8"
        raise ServerFailed(message, remedy=_ENCODE_IT)
    response.set_status(answer.status)
    response.headers.extend(_without(answer.headers, _KEPT_FROM_CLIENT))
    response.headers["Content-Security-Policy"] = _SANDBOX
    response.headers["X-Accel-Buffering"] = "no"  # or nginx would hold back a stream
    if (location := response.headers.get("Location")) is not None:
        response.headers["Location"] = _relocated(request, prefix, location)
    if explained := await own_key_error(answer):
        response.content_type, response.content_length = "application/json", len(explained)
    await response.prepare(request)
    answered = note_arrival(request)  # what the client still sends is the body, not a new request
    try:
        if explained:
            await response.write(explained)
        async for piece in answer.content.iter_any():
            await response.write(piece)
    finally:
        answered()


def _not_utf8(headers: Iterator[tuple[str, str]]) -> str:
    """Return the name of a header with bytes that aiohttp can read but can't write, or ""."""
    return next((name for name, value in headers if _ESCAPED_BYTE.search(value)), "")


def _without(headers: CIMultiDictProxy[str], kept: re.Pattern[str]) -> Iterator[tuple[str, str]]:
    """Yield the headers that are passed on."""
    of_connection = ",".join(headers.getall("Connection", ())).lower().replace(" ", "").split(",")
    names = set(of_connection) - {"content-length"}
    for name, value in headers.items():
        if name.lower() not in names and not kept.match(name.lower().replace("_", "-")):
            yield name, value


@asynccontextmanager
async def _session_over(far: End) -> AsyncIterator[tuple[aiohttp.ClientSession, asyncio.Event]]:
    """Give an HTTP client whose only connection leads into a tunnel, and whether that has broken.

    A Unix socket can't be reset, so the client itself sees a break as an orderly end.
    """
    ours, theirs = socket.socketpair()
    broken = asyncio.Event()

    async def carry() -> None:
        try:
            with SocketEnd(ours) as near:
                await splice(near, far)
        except JobdError:
            broken.set()

    carrying = asyncio.create_task(carry())
    try:
        async with aiohttp.ClientSession(
            connector=_OneConnection(theirs),
            timeout=aiohttp.ClientTimeout(total=None),
            cookie_jar=aiohttp.DummyCookieJar(),
            skip_auto_headers=("Accept", "Accept-Encoding", "Content-Type", "User-Agent"),
            auto_decompress=False,
        ) as session:
            yield session, broken
    finally:
        carrying.cancel()
        await asyncio.wait([carrying])
        ours.close()


class _OneConnection(aiohttp.BaseConnector):
    """Hands out one socket, so that aiohttp can't send a request again."""

    def __init__(self, connection: socket.socket) -> None:
        super().__init__(force_close=True)
        self._unused = [connection]

    async def _create_connection(self, *_: object, **__: object) -> ResponseHandler:
        if not self._unused:
            raise aiohttp.ServerDisconnectedError
        loop = asyncio.get_running_loop()
        handler = partial(ResponseHandler, loop)
        return (await loop.create_unix_connection(handler, sock=self._unused.pop()))[1]
