"""Build the aiohttp application from the route table and the guard, and serve it on a port."""

from __future__ import annotations

import logging
import resource
import socket
import ssl
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final

import msgspec
from aiohttp import web, web_app
from aiohttp.http_exceptions import HttpProcessingError
from aiohttp.log import server_logger
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry, generate_latest

from actors import limits
from actors.core.security.url_policy import Networks
from actors.errors import JobdError
from actors.runtime.transport.binding import not_bound
from jobd import __version__
from jobd.api.access.install import INSTALL_ROUTES, get_installer
from jobd.api.base.exchange import PREFIX
from jobd.api.cluster.health import HEALTH_ROUTES
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing.call import Call, Clock, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery
from jobd.api.routing.route import SSE, WEBSOCKET, Route
from jobd.api.table import ROUTES
from jobd.node.http.bodies import Bodies, expect_later
from jobd.node.http.connections import Connections, GuardedRunner
from jobd.node.http.dispatch import dispatcher
from jobd.node.http.downloads import Downloads
from jobd.node.http.front import add_security_headers, front
from jobd.node.http.guard import Guard, log_refusal
from jobd.node.http.openapi import openapi
from jobd.node.http.refusals import REFUSED
from jobd.node.http.sse import end_streams
from jobd.node.http.websockets import end_tunnels
from jobd.node.span import Span
from jobd.tls.listener import TlsListener
from jobd.ui import STATIC

SHUTDOWN_S: Final = 1.0
_METRICS: Final = "text/plain; version=0.0.4; charset=utf-8"
KEEPALIVE_S: Final = 75.0
_ANY_TEXT: Final = r":[\s\S]+}"  # `.+` wouldn't match a line break, which a file's name may have
_OTHER_FILES: Final = 500
_SCOPES: Final = ("public", "read", "run", "write", "admin")
_DISPATCH: Final = web.AppKey[Handler]("dispatch")
_DOWNLOADS: Final = web.AppKey("downloads", Downloads)

_OWN_ROUTES: Final = Routes()


@_OWN_ROUTES.add("GET", "/openapi.json", "read", "Get the OpenAPI document", returns=dict[str, Any])
async def get_openapi(call: Call[ReadQuery, None]) -> Reply:
    """Return this API's OpenAPI document."""
    return Reply(_openapi_json())


@cache
def _openapi_json() -> bytes:
    return msgspec.json.encode(openapi(route_table(), __version__))


def route_table() -> list[tuple[str, Route]]:
    """Return every route with its full path."""
    root = [(route.path, route) for route in (*HEALTH_ROUTES, *INSTALL_ROUTES)]
    return root + [(PREFIX + route.path, route) for route in (*ROUTES, *_OWN_ROUTES)]


def build_app(
    gateway: Gateway,
    *,
    clock: Clock,
    auth_enabled: bool = True,
    allowed_hosts: tuple[str, ...] = (),
    trusted_proxies: Networks = (),
    record: Callable[[Span], None] | None = None,
    export: Path = STATIC,
) -> web.Application:
    """Return the facade over a node; `allowed_hosts` are further names that it answers to.

    `trusted_proxies` say who calls through them, `record` takes the spans of requests. `export` has
    the files of the admin UI.
    """
    router, matched = _compiled_routes()
    guard = Guard(gateway, clock, matched, auth_enabled=auth_enabled, export=export)
    app = web.Application(
        client_max_size=limits.BODY_BYTES,
        middlewares=[front(allowed_hosts, guard.refuse, trusted_proxies, record), guard.middleware],
    )
    app.on_cleanup.append(_forget_handlers)
    app[_DISPATCH] = dispatcher(matched, gateway, clock, Bodies())
    app[_DOWNLOADS] = Downloads(app[_DISPATCH])
    for each in router.resources():
        app.router.register_resource(each)
    app.on_response_prepare.append(add_security_headers)
    app.on_response_prepare.append(guard.add_headers)
    app.on_startup.append(_only_declared_routes(matched))
    end_streams(app)
    end_tunnels(app)
    return app


@cache
def _compiled_routes() -> tuple[web.UrlDispatcher, dict[web.AbstractRoute, Route]]:
    """Return aiohttp's form of the table. All apps share it, so its handlers have no state."""
    router, table = web.UrlDispatcher(), route_table()
    matched: dict[web.AbstractRoute, Route] = {}
    last_parts = _last_parts(table)
    for path, route in table:
        handler = _download if route.handler is get_installer else _dispatch
        resource = router.add_resource(_apart(path, last_parts).replace(":.+}", _ANY_TEXT))
        matched[resource.add_route(route.method, handler, expect_handler=expect_later)] = route
        if route.method == "GET" and route.produces not in (SSE, WEBSOCKET):
            matched[resource.add_route("HEAD", handler)] = route
    return router, matched


async def _dispatch(request: web.Request) -> web.StreamResponse:
    return await request.app[_DISPATCH](request)


async def _download(request: web.Request) -> web.StreamResponse:
    return await request.app[_DOWNLOADS].serve(request)


def _last_parts(table: list[tuple[str, Route]]) -> dict[str, set[str]]:
    """Return the last parts of the paths, by the part before them."""
    found: dict[str, set[str]] = {}
    for path, _route in table:
        root, _, last = path.rpartition("/")
        found.setdefault(root, set()).add(last)
    return found


def _apart(path: str, last_parts: dict[str, set[str]]) -> str:
    """Keep a path's last parameter apart from the paths that have a word in its place.

    Else `GET /jobs/plan` would be the job with the id `plan`, and not a wrong method.
    """
    root, _, last = path.rpartition("/")
    if not (last.startswith("{") and last.endswith("}")) or ":" in last:
        return path
    taken = sorted(word for word in last_parts[root] if "{" not in word)
    return f"{root}/{last[:-1]}:(?!(?:{'|'.join(taken)})$)[^{{}}/]+}}" if taken else path


def build_metrics_app(
    registry: CollectorRegistry, *, allowed_hosts: tuple[str, ...] = ()
) -> web.Application:
    """Return the app of the metrics port: GET /metrics, no credential, the same Host guard."""

    async def metrics(request: web.Request) -> web.Response:
        return web.Response(body=generate_latest(registry), headers={"Content-Type": _METRICS})

    app = web.Application(middlewares=[front(allowed_hosts, log_refusal)])
    app.on_cleanup.append(_forget_handlers)
    app.router.add_get("/metrics", metrics)
    app.on_response_prepare.append(add_security_headers)
    return app


async def _forget_handlers(app: web.Application) -> None:
    """Empty aiohttp's global cache of handlers, which would keep a stopped node in memory."""
    if handlers := getattr(web_app, "_cached_build_middleware", None):
        handlers.cache_clear()


async def serve(app: web.Application, host: str, port: int) -> tuple[web.AppRunner, int]:
    """Serve an app and return (runner, actual port); port 0 picks one.

    `await runner.cleanup()` ends it within about SHUTDOWN_S. Raises ConfigError when the port is
    taken, Unavailable when the address is not this machine's, which it may yet become.
    """
    runner = await _runner(app, _most_connections())
    try:
        await web.TCPSite(runner, host, port).start()
    except OSError as error:
        await runner.cleanup()
        raise not_bound(f"{host}:{port}", error) from None
    actual: int = runner.addresses[0][1]
    return runner, actual


async def serve_tls(
    app: web.Application,
    host: str,
    port: int,
    context: Callable[[], ssl.SSLContext | None],
    admits: Callable[[str], bool] | None = None,
) -> tuple[web.AppRunner, int]:
    """Like `serve`, but with TLS. Each connection gets the context that `context` then returns."""
    listeners: list[TlsListener] = []

    async def stop_listening(_: web.Application) -> None:
        for listener in listeners:
            await listener.close()

    app.on_shutdown.insert(0, stop_listening)
    runner = await _runner(app, _most_public_connections())
    try:
        listeners.append(TlsListener(host, port, context, runner.server, admits))
    except JobdError:
        await runner.cleanup()
        raise
    return runner, listeners[0].port


async def serve_challenges(responses: Mapping[str, str], listener: socket.socket) -> web.AppRunner:
    """Serve the current ACME responses by their paths, and nothing else."""

    async def respond(request: web.Request) -> web.Response:
        if request.path not in responses:
            return web.Response(status=404, text="JobD uses this port only for its certificate.\n")
        return web.Response(text=responses[request.path])

    app = web.Application()
    app.router.add_get("/{path:.*}", respond)
    app.on_response_prepare.append(add_security_headers)
    runner = await _runner(app, _most_public_connections())
    await web.SockSite(runner, listener).start()
    return runner


async def _runner(app: web.Application, most_connections: int) -> GuardedRunner:
    server_logger.addFilter(_in_one_line)
    runner = GuardedRunner(
        app,
        Connections(most_connections),
        access_log=None,
        auto_decompress=False,
        keepalive_timeout=KEEPALIVE_S,
        shutdown_timeout=SHUTDOWN_S,
    )
    await runner.setup()
    return runner


def _most_connections() -> int:
    """Leave files to the rest of the node: without one it could not even write its log."""
    allowed, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return min(limits.HTTP_CONNECTIONS, max(1, allowed - _OTHER_FILES))


def _most_public_connections() -> int:
    return min(limits.TLS_CONNECTIONS, max(1, _most_connections() // 4))


def _in_one_line(record: logging.LogRecord) -> bool:
    """Return whether a record is about bytes that are not HTTP: one line of the log is enough."""
    error = record.exc_info[1] if record.exc_info else None
    if isinstance(error, HttpProcessingError):
        REFUSED["malformed"] += 1
        record.levelno, record.levelname = logging.WARNING, "WARNING"
        record.msg = f"{record.msg}: {type(error).__name__}"
        record.exc_info = None
    return True


def _only_declared_routes(matched: dict[web.AbstractRoute, Route]) -> Any:
    """An app with a route that the table lacks, or without a scope, does not start."""

    async def check(app: web.Application) -> None:
        for served in app.router.routes():
            route = matched.get(served)
            if route is None or route.scope not in _SCOPES:
                raise RuntimeError(f"the route {served} has no declared scope")

    return check
