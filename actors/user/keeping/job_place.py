"""Reach an actor that is a job: follow its attempts, and keep a tunnel open to the current one.

A private link runs through a `Session`, which outlasts its tunnels. The restart of a node on the
way therefore interrupts no call. The job's `retry` starts the actor again after a crash.
"""

from __future__ import annotations

import asyncio
import secrets
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final

from actors import limits
from actors.errors import ActorDied, ActorUnavailable, Conflict, JobdError
from actors.runtime.engine.future import LoopFuture
from actors.runtime.engine.letter import Letter
from actors.runtime.engine.route import Route
from actors.runtime.link.link import Link
from actors.runtime.messages.address import SCHEME, at_node, node_of
from actors.runtime.messages.effects import ReplyTo
from actors.runtime.messages.principal import Principal
from actors.user.blueprint import Description
from actors.user.cluster import Cluster
from actors.user.keeping.keeper import Keeper, death
from actors.user.loop import ActorLoop
from actors.user.messages import JOB_ACTOR, Describe, Kill
from actors.user.ref import Ref
from actors.user.resumable import KNOWN, Pipe, Session

JOB_PREFIX: Final = f"{SCHEME}job-"
_PAUSE_S: Final = 0.25
# An actor may call back the child actors whose handles it has got. Their numbers can't be guessed.
CALLED_ACTOR: Final = Principal("an actor that this process calls", frozenset(("read", "run")))


def address_of(job_id: str) -> str:
    """Return the address of an actor that is a job, which is the same in every process."""
    return f"{JOB_PREFIX}{job_id}{JOB_ACTOR}"


def job_at(address: str) -> str:
    """Return the job of such an address."""
    return node_of(address).removeprefix("job-")


class _Line:
    """A private link to one attempt. Its bytes go through the session."""

    def __init__(self) -> None:
        self.ticket = secrets.token_hex(16)
        self.session = Session()
        self.link: Link | None = None

    async def open(self, loop: ActorLoop, on_ready: Callable[[str], None]) -> None:
        running = asyncio.get_running_loop()
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.setblocking(False)
            self.link = loop.private_link(
                f"tcp://127.0.0.1:{listener.getsockname()[1]}",
                token=self.ticket,
                principal=CALLED_ACTOR,
                on_node=on_ready,
            )
            connection, _ = await running.sock_accept(listener)
        await running.create_connection(lambda: self.session, sock=connection)

    @property
    def route(self) -> Route:
        """The way to the attempt. The loop has another if that actor has called this process."""
        assert self.link is not None
        (peer,) = self.link.peers.values()
        assert peer.route is not None
        return peer.route

    def close(self) -> None:
        if self.link is not None:
            self.link.close()
        self.session.close()


class JobPlace:
    """Implements `Place`. `on_leave` is called if this process gives the actor up alive."""

    is_here = False

    def __init__(
        self, loop: ActorLoop, cluster: Cluster, job_id: str, on_leave: Callable[[], None]
    ) -> None:
        self._loop = loop
        self._cluster = cluster
        self._job_id = job_id
        self._on_leave = on_leave
        self._keeper: Keeper
        self._following: asyncio.Task[None]
        self._line: _Line | None = None
        self._instance = ""
        self._reached_s = time.monotonic()
        self._restarted: list[ReplyTo] = []

    def start(self, keeper: Keeper) -> None:
        """Begin to follow the job."""
        self._keeper = keeper
        self._following = self._loop.beside(self._follow())

    async def _follow(self) -> None:
        try:
            while True:
                await self._try_once()
                await asyncio.sleep(_PAUSE_S)
        except ActorDied as error:
            self._keeper.died(error)
        except Exception as error:  # no call may be left waiting
            self._keeper.died(death(f"job {self._job_id} can't be reached: {error!r}", repr(error)))
        finally:
            self._hang_up()

    async def _try_once(self) -> None:
        """Carry calls for as long as one tunnel lasts. Raises ActorDied."""
        try:
            on_wait = partial(self._interrupt, "its job is starting again")
            await self._cluster.running_actor(self._job_id, on_wait)
            async with self._cluster.tunnel(self._job_id) as pipe:
                await self._carry(pipe)
        except ActorDied:
            raise
        except Conflict:  # its attempt has ended, or doesn't listen yet
            self._reached_s = time.monotonic()
        except JobdError as error:
            if not error.retryable:
                self._give_up(error)
            elif time.monotonic() - self._reached_s > limits.ACTOR_OWNER_AWAY_S:
                why = f"{self._keeper.description.title} can't be reached: {error.message}"
                self._give_up(ActorUnavailable(why, maybe_executed=False, remedy=error.remedy))

    def _give_up(self, error: JobdError) -> None:
        self._interrupt(error.message)
        self._keeper.unreachable(error)

    async def _carry(self, pipe: Pipe) -> None:
        line = self._line = self._line or _Line()
        await pipe.send(f"{line.ticket} {self._loop.identity.process}\n".encode())
        if not (begun := await pipe.receive()):
            return
        if line.link is None:
            await line.open(self._loop, partial(self._arrive, line))
        elif not begun.startswith(KNOWN):
            self._interrupt("it was restarted, or this process was away for too long")
            return
        elif self._instance:
            self._keeper.arrived(self._instance, line.route)
        try:
            await line.session.carry(pipe, begun[1:])
        finally:
            self._keeper.hold()
            self._reached_s = time.monotonic()

    def _arrive(self, line: _Line, process: str) -> None:
        instance, described = at_node(process, JOB_ACTOR), LoopFuture[object]()
        line.route.carry(instance, Letter(Describe(), described))

        def begin() -> None:
            try:
                description = described.get()
            except JobdError:
                return  # the job's state will show why
            if line is self._line and isinstance(description, Description):
                self._instance, self._keeper.description = instance, description
                self._keeper.arrived(instance, line.route)

        described.add_done_callback(begin)

    def _interrupt(self, why: str) -> None:
        if self._instance:
            self._keeper.interrupted(why)
        self._hang_up()

    def _hang_up(self) -> None:
        line, self._line, self._instance = self._line, None, ""
        while self._restarted:
            self._restarted.pop().set(None)
        if line is not None:
            line.close()

    def crashed(self, death: ActorDied) -> None:
        """Do nothing: the job's state will show whether there is another attempt."""

    def restart(self, done: ReplyTo) -> None:
        """Have the instance exit, as in a crash. It answers only to refuse."""
        if self._line is None or not self._instance:
            done.set(None)
            return
        self._restarted.append(done)
        self._line.route.carry(self._instance, Letter(Kill(no_restart=False), done))

    def kill(self, done: ReplyTo) -> None:
        """Cancel the job, and answer once it has freed its GPU."""
        ended = Ref[bool].of_call(partial(self._cluster.cancel, self._job_id, "killed", wait=True))

        def answer() -> None:
            if (error := ended.failure()) is not None:
                done.fail(error)
                return
            self._following.cancel()
            self._keeper.killed()
            done.set(None)

        ended.add_done_callback(partial(self._post, answer))

    def _post(self, call: Callable[[], None]) -> None:
        with suppress(RuntimeError, ActorUnavailable):  # the loop has ended
            self._loop.post(call)

    def leave(self) -> None:
        """Stop following the job."""
        self._following.cancel()
        self._hang_up()
        self._on_leave()
