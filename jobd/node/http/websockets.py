"""Upgrade a request to a WebSocket, and run a tunnel on it while the client's token is valid."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final

from aiohttp import web

from actors import limits
from actors.errors import InvalidInput, Unauthenticated
from jobd.api.routing.call import Tunnel
from jobd.api.routing.validity import Validity
from jobd.node.http.connections import exempt
from jobd.tunnel.websocket import WebSocketLeg, socket_options

_LAST_WORD_S: Final = 0.3  # a client whose token has ended can't hold the connection for longer
_OPEN: Final = web.AppKey("open_tunnels", set[asyncio.Task[object]])


def check_upgrade(request: web.Request) -> None:
    """Raise InvalidInput unless a request is the handshake of a WebSocket."""
    if not web.WebSocketResponse().can_prepare(request):
        raise InvalidInput(
            "this route is a WebSocket",
            remedy="Use a WebSocket client, or `jobctl job forward`. A reverse proxy must pass on "
            "the headers Upgrade and Connection.",
        )


async def run_tunnel(
    request: web.Request, tunnel: Tunnel, validity: Validity
) -> web.StreamResponse:
    """Accept the WebSocket, and return when its tunnel has ended."""
    websocket = web.WebSocketResponse(writer_limit=limits.TUNNEL_PIECE_BYTES, **socket_options())
    with suppress(ConnectionResetError):
        await websocket.prepare(request)
    transport, task = request.transport, asyncio.current_task()
    assert task is not None, "a handler runs in a task"
    if transport is None or transport.is_closing():  # the client has given up
        return web.Response()
    exempt(request)
    request.app[_OPEN].add(task)
    try:
        async with WebSocketLeg(websocket, transport, "the client") as leg:
            try:
                await validity.during(tunnel.serve(leg))
            except Unauthenticated as error:
                with suppress(TimeoutError):
                    await asyncio.wait_for(leg.finish(error), _LAST_WORD_S)
    finally:
        request.app[_OPEN].discard(task)
    return websocket


def end_tunnels(app: web.Application) -> None:
    """Make the app break off its tunnels at shutdown, so that none holds a stopping node."""
    app[_OPEN] = set()

    async def cancel_all(app: web.Application) -> None:
        for task in app[_OPEN]:
            task.cancel()

    app.on_shutdown.append(cancel_all)
