"""The routes of tunnels, which are WebSockets and so exist only over HTTP."""

from __future__ import annotations

from functools import partial
from typing import Final

from actors.core.tunnel import Port, running_attempt
from actors.errors import InvalidInput
from jobd.api.routing.call import Call, Tunnel
from jobd.api.routing.query import NoQuery, ReadQuery, TaskIndex
from jobd.api.routing.route import WEBSOCKET, Route
from jobd.tunnel import MEETING_PATH, TICKET_HEADER
from jobd.tunnel.legs import serve

_PORTS: Final = range(1, 65_536)


class TunnelQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`task` is the member of a fan-out."""

    task: TaskIndex = 0


async def forward_port(call: Call[TunnelQuery, None]) -> Tunnel:
    """Open a WebSocket that carries one TCP connection to a port of a running job.

    Binary messages carry the connection's bytes. Text messages are JSON objects whose `type` is
    `opened`, `eof`, `done` or `failure`. The node first sends `opened` or `failure`.
    """
    text = call.path("port")
    if not (text.isascii() and text.isdigit() and len(text) <= 5 and int(text) in _PORTS):
        raise InvalidInput(f"the port must be a number from 1 to 65535, not {text[:16]!r}")
    attempt = running_attempt(call.gateway.view, call.path("id"), call.query.task)
    return Tunnel(partial(serve, opening=call.gateway.tunnels.open(attempt, Port(int(text)))))


async def meet_tunnel(call: Call[NoQuery, None]) -> Tunnel:
    """Open the WebSocket that another node of the cluster has been asked for.

    Only nodes use this route. The header X-JobD-Ticket has a secret that works once.
    """
    return Tunnel(call.gateway.tunnels.redeem(call.headers.get(TICKET_HEADER, "")))


ROUTES: Final = (
    Route(
        "GET",
        "/jobs/{id}/ports/{port}",
        "run",
        forward_port,
        "Open a tunnel to a port of a job",
        query=TunnelQuery,
        status=101,
        produces=WEBSOCKET,
        counted=True,
        errors=("conflict", "read_only"),
    ),
    Route(
        "GET",
        MEETING_PATH,
        "public",
        meet_tunnel,
        "Join a tunnel between nodes",
        query=NoQuery,
        status=101,
        produces=WEBSOCKET,
        errors=("invalid_input", "unauthenticated"),
    ),
)
