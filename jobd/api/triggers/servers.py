"""Handlers for /servers: describe a server, and lead requests and connections to it."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import partial
from itertools import islice
from typing import Any, Final

import msgspec

from actors.core.cluster.node_names import name_of as name_of_node
from actors.core.server.status import Server, find_server, node_of, server_named, state_of
from actors.core.server.waiting import ending_of
from actors.core.store.view import View
from actors.core.tunnel import ServerPort
from actors.model import keys
from actors.model.job import TERMINAL
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.routing.call import Call, Proxied, Reply, Tunnel
from jobd.api.routing.cursor import make_cursor, read_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.grants import named
from jobd.api.routing.query import ListQuery, NoQuery, ReadQuery, SenderQuery
from jobd.api.routing.route import ANY_TYPE, PROXIED, WEBSOCKET
from jobd.api.routing.submitter import calling_job
from jobd.api.views.trigger_views import ServerPage, ServerView
from jobd.tunnel.ends import End
from jobd.tunnel.legs import serve
from jobd.tunnel.narrow_calls import for_narrow_token

ROUTES: Final = Routes()


def server_view(view: View, server: Server) -> ServerView:
    """Return how a server looks outside."""
    source, work = server.source, server.work
    node = node_of(view, work) if work is not None else ""
    return ServerView(
        name=server.name,
        type=server.template.type,
        state=state_of(view, server),
        job=server.record.last or None,
        node=name_of_node(view, node) if node else None,
        detail=ending_of(work.job) if work is not None and work.job.state in TERMINAL else None,
        port=source.port or None,
        ready=source.ready,
        idle_ms=source.idle_ms,
        wait_ms=source.wait_ms,
        start_timeout_ms=source.start_timeout_ms,
        yield_after_ms=source.yield_after_ms,
    )


@ROUTES.add("GET", "/servers", "read", "List servers", returns=ServerPage)
async def list_servers(call: Call[ListQuery, None]) -> Reply:
    """List servers with their states."""
    view, query = call.gateway.view, call.query
    after = read_cursor(query)
    triggers = view.scan(keys.TRIGGERS, after and keys.trigger(after))
    servers = filter(None, (find_server(view, keys.last(key)) for key, _ in triggers))
    items = [server_view(view, server) for server in islice(servers, query.limit)]
    cursor = make_cursor(items[-1].name, query) if next(servers, None) else None
    return Reply(ServerPage(items, cursor))


@ROUTES.add(
    "GET", "/servers/{name}", "read", "Get a server", returns=ServerView, subject=named("trigger")
)
async def get_server(call: Call[ReadQuery, None]) -> Reply:
    """Return a server's state, without starting it. A narrow token doesn't get the `detail`."""
    shown = server_view(call.gateway.view, server_named(call.gateway.view, call.path("name")))
    return Reply(shown if call.principal.scopes else msgspec.structs.replace(shown, detail=None))


@ROUTES.add(
    "GET",
    "/triggers/{name}/tunnel",
    "run",
    "Open a tunnel to a server",
    status=101,
    produces=WEBSOCKET,
    counted=True,
    errors=("invalid_input", "read_only"),
    subject=named("trigger"),
)
async def forward_server(call: Call[NoQuery, None]) -> Tunnel:
    """Open a WebSocket that carries one TCP connection to a server, which starts if necessary.

    The messages are those of `GET /jobs/{id}/ports/{port}`.
    """
    return Tunnel(partial(serve, opening=await _opening(call, is_request=False)))


async def _opening(call: Call[Any, Any], *, is_request: bool) -> AbstractAsyncContextManager[End]:
    gateway, name = call.gateway, call.path("name")
    if find_server(gateway.view, name) is None:  # it may just have been defined at another node
        await catch_up_of_request().by(gateway.barrier)
        server_named(gateway.view, name)
    holders = f"token {call.principal.token_id}", f"server {name}"
    is_narrow = not call.principal.scopes  # or an isolated job

    @asynccontextmanager
    async def tunnel(attempt: str) -> AsyncIterator[End]:
        async with gateway.tunnels.open(attempt, ServerPort(is_request), holders) as end:
            yield for_narrow_token(gateway.view, attempt, end) if is_narrow else end

    return gateway.servers.connect(
        name, tunnel, holders, tells_details=not is_narrow, caller=calling_job(call)
    )


def _declare_proxy(method: str) -> None:
    async def pass_on(call: Call[SenderQuery, AsyncIterator[bytes]]) -> Proxied:
        """Pass a request on to a server, which starts if necessary, and stream its response back.

        The server gets the path and the query, but neither your token nor cookies. The status is
        503 if the server isn't ready within its `wait`, and 502 if it breaks the connection off
        before it responds. Any other status is the server's own.
        """
        return Proxied(await _opening(call, is_request=True), call.body)

    pass_on.__name__ = f"{method.lower()}_at_server"
    declare = ROUTES.add(
        method,
        "/servers/{name}/{rest:.*}",
        "run",
        f"Send a {method} request to a server",
        accepts=(ANY_TYPE,),
        body_limit="SERVER_BODY_BYTES",
        produces=PROXIED,
        counted=True,
        errors=("server_failed", "unavailable"),
        subject=named("trigger"),
    )
    declare(pass_on)


for _method in ("GET", "POST", "PUT", "PATCH", "DELETE"):
    _declare_proxy(_method)
