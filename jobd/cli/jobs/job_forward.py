"""`jobctl job forward` and `run --forward`: lead ports of this machine to the ports of a job."""

from __future__ import annotations

import os
import re
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import click

from actors.errors import JobdError
from actors.model.ids import NAME_RE, is_id
from jobd.cli.base.client import Client
from jobd.cli.base.complete import JOB
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import CONFLICT, NOT_FOUND, USAGE, Failure
from jobd.cli.base.output import note
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.follow import ENDED, WAIT_S
from jobd.client.endpoints import Ops
from jobd.client.retry import outlasting
from jobd.discovery import has_node, is_loopback
from jobd.discovery.places import host_of

if TYPE_CHECKING:
    from jobd.client.json_views import ServerJson


_HOST: Final = "127.0.0.1"
_LAST_PORT: Final = 65_535


class Forward(NamedTuple):
    """A port of a job, and the local port that leads to it. None is the same port, if possible."""

    port: int
    local: int | None = None


class _ForwardType(click.ParamType[Forward]):
    name = "[local:]port"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> Forward:
        parts = re.fullmatch(r"(?:([0-9]{1,5}):)?([0-9]{1,5})", str(value))
        if parts is None or not 0 < int(parts[2]) <= _LAST_PORT or int(parts[1] or 0) > _LAST_PORT:
            self.fail(f"{value!r} is not a port such as 8888, or 9000:8888", param, ctx)
        return Forward(int(parts[2]), int(parts[1]) if parts[1] else None)


FORWARD: Final = _ForwardType()


@click.command()
@click.argument("reference", metavar="JOB|SERVER", type=JOB)
@click.argument("forwards", metavar="[[LOCAL:]PORT]…", type=FORWARD, nargs=-1)
@click.option("--task", type=click.IntRange(min=0), help="The task of a fan-out.  [default: 0]")
@pass_session
def forward(
    session: Session, reference: str, forwards: tuple[Forward, ...], task: int | None
) -> None:
    """Forward ports of this machine to a job or a server, on whichever node it runs.

    Connections to 127.0.0.1:LOCAL lead to the job's PORT. LOCAL is the same as PORT if that port is
    available, and 0 picks a free port. A container has to publish PORT with `ports`.

    The command runs until the job ends or you press Ctrl-C, which leaves the job running.

    A server needs no PORT. Each connection starts the server if necessary, and the command runs
    until you press Ctrl-C.
    """
    session.needs_quorum = False
    if task is None and (server := _server(session.client, reference, forwards)) is not None:
        _forward_server(session.client, server, forwards)
        return
    if not forwards:
        raise Failure(
            f"there is no server {reference}, and a job needs a port",
            remedy=f"For a job, add its port: `jobctl job forward {reference} 8888`.",
            exit_code=USAGE,
        )
    from jobd.cli.base.job_lookup import UNFINISHED, look_up  # a plain `run` needn't load it

    client, job_id = session.client, look_up(session, reference, UNFINISHED)
    job = client.call(Ops.get_job(job_id))
    if job["state"] in ENDED:
        raise Failure(
            f"job {job_id} has ended ({job['state']})",
            remedy=f"`jobctl job why {job_id}` explains why.",
            exit_code=CONFLICT,
        )
    if task is not None and task >= job["tasks"]:
        raise Failure(
            f"job {job_id} has no task {task}: it has {job['tasks']}, numbered from 0",
            exit_code=NOT_FOUND,
        )
    check_forwards(job["spec"], forwards)
    with (
        suppress(KeyboardInterrupt),
        listening(client, job["spec"], forwards) as listeners,
        forwarding_to(client, job_id, listeners, task=task, tell=click.echo),
    ):
        note(f"jobctl: job {shown_id(job_id)} has ended ({_wait_for_end(client, job_id)})")


def server_named(client: Client, name: str) -> ServerJson | None:
    """Return the server that a reference to a job means, if any. Raises Failure."""
    if is_id(name) or not NAME_RE.fullmatch(name):
        return None
    return client.find(Ops.get_server(name))


def _server(client: Client, name: str, forwards: Sequence[Forward]) -> ServerJson | None:
    """Return the server that the arguments mean, or None if they mean the ports of a job."""
    server = server_named(client, name) if len(forwards) <= 1 else None
    is_other_port = server and forwards and server["port"] not in (None, forwards[0].port)
    return None if is_other_port else server


def _forward_server(client: Client, server: ServerJson, forwards: Sequence[Forward]) -> None:
    from jobd.cli.base.tunnels import forwarding

    name, wanted = server["name"], forwards[0] if forwards else Forward(server["port"] or 0)
    if server["port"] is None and wanted.local is None:  # the port of its job varies
        wanted = wanted._replace(local=wanted.port)
    spec: dict[str, Any] = {}
    if server["type"] == "container":
        with suppress(JobdError):  # a narrow token can't read it, so the server may need the port
            spec = client.call(Ops.get_trigger(name))["spec"] or {}
    with (
        suppress(KeyboardInterrupt),
        listening(client, spec, [wanted]) as ((listener, _),),
        forwarding(client, listener, Ops.forward_server(name)),
    ):
        local = listener.getsockname()[1]
        click.echo(f"Forwarding {_HOST}:{local} to the server {name}")
        while True:
            time.sleep(WAIT_S)


def check_forwards(spec: dict[str, Any], forwards: Sequence[Forward]) -> None:
    """Raise Failure for a job to which no connection could ever lead."""
    if not forwards:
        return
    if (spec.get("placement") or {}).get("pool"):
        raise Failure(
            "tunnels can't reach a job in a pool",
            remedy="Use the pool's own tools, or run the job on a node.",
            exit_code=USAGE,
        )
    if spec.get("type") in ("js", "wasm"):
        raise Failure(f"a {spec['type']} job can't listen on a port", exit_code=USAGE)


@contextmanager
def listening(
    client: Client, spec: dict[str, Any], forwards: Sequence[Forward]
) -> Iterator[list[tuple[socket.socket, int]]]:
    """Give a local listener for each port of a job. Raises Failure if a chosen port is taken."""
    # A job on this machine needs its port for itself, even if it has not opened that port yet.
    may_run_here = is_loopback(host_of(client.url)) or has_node(os.environ)
    with ExitStack() as stack:
        listeners = []
        for each in forwards:
            is_reserved = may_run_here and _uses_port_of_node(spec, each.port)
            listeners.append((stack.enter_context(_listen(each, is_reserved)), each.port))
        yield listeners


def _uses_port_of_node(spec: dict[str, Any], port: int) -> bool:
    """Return whether a job that listens on a port also occupies that port of its node."""
    from actors.core.supervisor.published_port import published_port

    own = spec.get("backend", spec)
    if spec.get("type") != "container" or own.get("network") == "host":
        return True
    return any(published_port(str(each)).port == str(port) for each in own.get("ports", ()))


def _listen(wanted: Forward, is_reserved: bool) -> socket.socket:
    if wanted.local is None and not is_reserved:
        with suppress(OSError):
            return socket.create_server((_HOST, wanted.port))
    try:
        return socket.create_server((_HOST, wanted.local or 0))
    except OSError as error:
        raise Failure(
            f"can't listen on {_HOST}:{wanted.local}: {str(error.strerror).partition(' (')[0]}",
            remedy=f"Choose another local port, or use 0:{wanted.port} for any free port.",
            exit_code=USAGE,
        ) from None


@contextmanager
def forwarding_to(
    client: Client,
    job_id: str,
    listeners: Sequence[tuple[socket.socket, int]],
    *,
    task: int | None = None,
    tell: Callable[[str], None] = note,
) -> Iterator[None]:
    """During a block, lead the connections of each listener to its port of a job."""
    with ExitStack() as stack:
        for listener, port in listeners:
            from jobd.cli.base.tunnels import forwarding

            local, tunnel = listener.getsockname()[1], Ops.forward_port(job_id, port, task=task)
            stack.enter_context(forwarding(client, listener, tunnel))
            tell(f"Forwarding {_HOST}:{local} to port {port} of job {job_id}")
        yield


def _wait_for_end(client: Client, job_id: str) -> str:
    """Return the state in which a job has ended, however long no node can be reached."""
    while True:
        with outlasting(unless=()):
            job = client.call(Ops.get_job(job_id, until="terminal").waiting(WAIT_S))
        if job["state"] in ENDED:
            return str(job["state"])
