"""Where a tunnel leads, and the messages with which nodes arrange one.

A tunnel's bytes have connections of their own. Only an actor's may use the links instead.
"""

from __future__ import annotations

from typing import ClassVar, Final, TypeAlias

import msgspec

from actors.core.shares import Holders
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import Terminal
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.ids import is_id
from actors.model.job import TERMINAL


class Port(msgspec.Struct, frozen=True, tag=True):
    """A TCP port on which the job listens. For a container, this is the port inside it."""

    number: int


class ServerPort(msgspec.Struct, frozen=True, tag=True):
    """The port of a server. With `is_request`, the connection carries a single HTTP request."""

    is_request: bool


class Shell(msgspec.Struct, frozen=True, tag=True):
    """A new command in the job. Without `argv`, it is an interactive job's own command."""

    argv: tuple[str, ...]
    terminal: Terminal | None


class ActorDoor(msgspec.Struct, frozen=True, tag=True):
    """The actor that a job hosts. The client's node vouches for the caller's token and scopes."""

    token_id: str
    scopes: tuple[str, ...]


Target: TypeAlias = Port | ServerPort | Shell | ActorDoor


class Place(msgspec.Struct, frozen=True):
    """How to reach the node at which the ends of a tunnel meet.

    `public` has each HOST:PORT of its TLS listener. `local` is that of its plain listener, which is
    only for nodes on the same `machine`.
    """

    public: tuple[str, ...]
    machine: str = ""
    local: str = ""


class Ticket(msgspec.Struct, frozen=True):
    """To the attempt's node: bring `secret` to a place, and connect that tunnel to the target.

    Without a place, the sender brings the secret to the attempt's node. The response is "" if the
    node has done its part, or else why it can't reach the place.
    """

    secret: str
    attempt: str
    fence: int
    target: Target
    place: Place | None
    holders: Holders


class Meeting(msgspec.Struct, frozen=True):
    """To a node with a public listener: join the two connections that bring these secrets."""

    near: str
    far: str
    holders: Holders


class LinkTicket(Ticket, frozen=True):
    """A ticket without a place, whose tunnel consists of `Piece` and `FetchPiece` messages."""


class Piece(msgspec.Struct, frozen=True):
    """Bytes of a tunnel over the link. An empty piece is a ping, or as a response the end."""

    bulk: ClassVar[str] = "data"

    secret: str
    data: bytes
    is_last: bool = False


class FetchPiece(msgspec.Struct, frozen=True):
    """Answered with the next `Piece` from the attempt."""

    secret: str


TUNNEL_TYPES: Final = (FetchPiece, LinkTicket, Meeting, Piece, Ticket)


def running_attempt(view: View, job_id: str, task: int) -> str:
    """Return the key of the attempt to which a tunnel can lead now. Raises NotFound, Conflict."""
    job = view.get(keys.job(job_id)) if is_id(job_id) else None
    if job is None:
        raise NotFound(
            f"there is no job with the id {job_id!r}", remedy="`jobctl job list` lists the jobs."
        )
    if task >= job.record.tasks:
        raise NotFound(
            f"job {job_id} has no task {task}: it has {job.record.tasks}, numbered from 0"
        )
    for key, entry in view.scan(keys.attempts_of(job_id)):
        if keys.attempt_parts(key)[1] != task:
            continue
        if entry.record.pool:
            raise Conflict(
                f"job {job_id} runs in the pool {entry.record.pool}, which tunnels can't reach",
                remedy="Use the pool's own tools, or run the job on a node. On Kubernetes, the "
                f"name of its Pod starts with jobd-{job_id.lower()}.",
            )
        return key
    remedy = f"`jobctl job why {job_id}` explains why."
    if job.record.state in TERMINAL:
        raise Conflict(f"job {job_id} has ended ({job.record.state})", remedy=remedy)
    which = f"task {task} of job {job_id}" if job.record.tasks > 1 else f"job {job_id}"
    raise Conflict(f"{which} is not running", remedy=remedy)


def supervisor_for_shell(view: View, attempt: str) -> str:
    """Return the directory of the supervisor that runs an attempt's shells. Raises Conflict."""
    job_id = keys.attempt_parts(attempt)[0]
    spec = view.get(keys.spec(job_id))
    if spec is None:
        raise Conflict(f"job {job_id} has been deleted")
    job_type = JOB_TYPES[spec.record.type]
    if not job_type.has_shells:
        raise Conflict(
            f"a job of type {job_type.name} runs in a sandbox, where no other command can run",
            remedy=f"`jobctl job logs -f {job_id}` shows its output.",
        )
    return job_type.directory
