"""The routes of tunnels, which are WebSockets and so exist only over HTTP."""

from __future__ import annotations

from contextlib import AbstractAsyncContextManager
from functools import partial
from typing import Annotated, Any, Final

from msgspec import Meta

from actors.core.shares import Holders
from actors.core.supervisor.supervisor_protocol import Terminal
from actors.core.tunnel import ActorDoor, Port, Shell, running_attempt, supervisor_for_shell
from actors.errors import InvalidInput
from jobd.api.history.past_jobs import view_of
from jobd.api.routing.call import Call, Tunnel
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import NoQuery, ReadQuery, TaskIndex
from jobd.api.routing.route import WEBSOCKET
from jobd.tunnel import MEETING_PATH, TICKET_HEADER
from jobd.tunnel.ends import End
from jobd.tunnel.legs import serve

_PORTS: Final = range(1, 65_536)
_Cells = Annotated[int, Meta(ge=1, le=65_535)]

ROUTES: Final = Routes()


class TunnelQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`task` is the member of a fan-out."""

    task: TaskIndex = 0


class ExecQuery(TunnelQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Repeat `command` for each argument. Without it, an interactive job's own command runs.

    With `terminal`, which becomes $TERM, the command gets a terminal of `rows` and `columns`.
    """

    command: tuple[str, ...] = ()
    terminal: Annotated[str, Meta(min_length=1, max_length=128)] | None = None
    rows: _Cells = 24
    columns: _Cells = 80


@ROUTES.add(
    "GET",
    "/jobs/{id}/ports/{port}",
    "run",
    "Open a tunnel to a port of a job",
    status=101,
    produces=WEBSOCKET,
    counted=True,
    errors=("conflict", "read_only"),
)
async def forward_port(call: Call[TunnelQuery, None]) -> Tunnel:
    """Open a WebSocket that carries one TCP connection to a port of a running job.

    Binary messages carry the connection's bytes. Text messages are JSON objects whose `type` is
    `opened`, `eof`, `done` or `failure`. The node first sends `opened` or `failure`.
    """
    text = call.path("port")
    if not (text.isascii() and text.isdigit() and len(text) <= 5 and int(text) in _PORTS):
        raise InvalidInput(f"the port must be a number from 1 to 65535, not {text[:16]!r}")
    attempt = await _attempt_of(call)
    opening = call.gateway.tunnels.open(attempt, Port(int(text)), _holders(call))
    return Tunnel(partial(serve, opening=opening))


@ROUTES.add(
    "GET",
    "/jobs/{id}/actor",
    "read",
    "Open a tunnel to an actor",
    status=101,
    produces=WEBSOCKET,
    errors=("conflict",),
)
async def forward_actor(call: Call[TunnelQuery, None]) -> Tunnel:
    """Open a WebSocket that carries the calls of the Python package `actors` to an actor's job.

    The node tells the actor your scopes, and the actor checks them for each method.
    """
    door = ActorDoor(call.principal.token_id, call.principal.scopes)
    opening = call.gateway.tunnels.open(await _attempt_of(call), door, _holders(call))
    return Tunnel(partial(serve, opening=opening))


@ROUTES.add(
    "GET",
    "/jobs/{id}/exec",
    "run",
    "Run a command in a job",
    status=101,
    produces=WEBSOCKET,
    command="command",
    errors=("conflict", "read_only"),
)
async def exec_in_job(call: Call[ExecQuery, None]) -> Tunnel:
    """Open a WebSocket to a new command in a running job. Closing it hangs up on the command.

    The text messages are those of a port's tunnel. The binary messages are a stream of frames with
    the command's input and output, the window size and the exit code.
    """
    query = call.query
    if any("\0" in text for text in (*query.command, query.terminal or "")):
        raise InvalidInput("a command and the name of its terminal can't contain a null character")
    terminal = Terminal(query.terminal, query.rows, query.columns) if query.terminal else None
    return Tunnel(partial(serve, opening=await shell_in_job(call, Shell(query.command, terminal))))


async def shell_in_job(call: Call[Any, None], shell: Shell) -> AbstractAsyncContextManager[End]:
    """Check that a request's job can run a shell. Entering the result starts that shell."""
    attempt = await _attempt_of(call)
    supervisor_for_shell(call.gateway.view, attempt)
    # Shells have their own share, so that you can look into a job that you have overloaded.
    holders = tuple(f"the shells of {each}" for each in _holders(call))
    return call.gateway.tunnels.open(attempt, shell, holders)


def _holders(call: Call[Any, None]) -> Holders:
    return f"token {call.principal.token_id}", f"job {call.path('id')}"


async def _attempt_of(call: Call[Any, None]) -> str:
    job_id = call.path("id")
    return running_attempt(await view_of(call.gateway, job_id), job_id, call.query.task)


@ROUTES.add(
    "GET",
    MEETING_PATH,
    "public",
    "Join a tunnel between nodes",
    status=101,
    produces=WEBSOCKET,
    errors=("invalid_input", "unauthenticated"),
)
async def meet_tunnel(call: Call[NoQuery, None]) -> Tunnel:
    """Open the WebSocket that another node of the cluster has been asked for.

    Only nodes use this route. The header X-JobD-Ticket has a secret that works once.
    """
    return Tunnel(call.gateway.tunnels.redeem(call.headers.get(TICKET_HEADER, "")))
