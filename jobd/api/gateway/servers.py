"""Bring a server up for a request: start its job if necessary, wait, and connect to it."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from contextlib import (
    AbstractAsyncContextManager,
    AsyncExitStack,
    ExitStack,
    asynccontextmanager,
    suppress,
)
from dataclasses import dataclass, field
from typing import Final, TypeVar

from actors.core.cluster.node_names import with_node_names
from actors.core.scheduling.wanted import want
from actors.core.server.starting import Connect, Step, Wait, next_step
from actors.core.server.status import Server, node_of, server_named
from actors.core.server.waiting import Explanation, Refusal, hopeless, too_late
from actors.core.shares import Holders, Shares
from actors.errors import Busy, Conflict, Forbidden, OutcomeUnknown, Unavailable
from actors.model import keys
from jobd.api.gateway.reads import Reads
from jobd.api.gateway.repeats import Repeats

T = TypeVar("T")
_LOOK_S: Final = 1.0  # heartbeats, which say whether a node is away, wake nobody
_LOOKS_PER_S: Final = 64  # of all waiting requests together, because each look explains a job
_RECONNECT_S: Final = 0.25


@dataclass
class _Request:
    """A request that waits for a server."""

    name: str
    holders: Holders
    deadline_s: float
    caller: str  # the job that sent it, if any
    place: ExitStack = field(default_factory=ExitStack)  # among the waiting, until it connects
    saving_s: float = 0.0  # by which saving jobs have moved its deadline
    has_place: bool = False
    awaited: str = ""  # the job for whose start it has waited
    problem: str = ""  # why its last connection failed
    why: Explanation | None = None  # of the job for which it has waited


class Servers:
    """Starts servers on demand. `explain` says why a job is in its state."""

    def __init__(
        self, repeats: Repeats, reads: Reads, explain: Callable[[str], Explanation]
    ) -> None:
        self._view = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._new_id = repeats.new_id
        self._reads = reads
        self._explain = explain
        self._waiting = Shares("SERVER_REQUESTS_WAITING", "requests that wait for servers")

    @asynccontextmanager
    async def connect(
        self,
        name: str,
        open_: Callable[[str], AbstractAsyncContextManager[T]],
        holders: Holders,
        *,
        tells_details: bool,
        caller: str = "",
    ) -> AsyncIterator[T]:
        """Enter `open_(attempt)` for the attempt that serves `name`, once there is one.

        `open_` is tried again if it fails, so it must have passed nothing on to the server by then.
        Raises NotFound, Busy at SERVER_REQUESTS_WAITING, and Unavailable with the cause.
        """
        wait_s = server_named(self._view, name).source.wait_ms / 1000
        request = _Request(name, holders, self._clock.monotonic_s() + wait_s, caller)
        async with AsyncExitStack() as stack:
            stack.enter_context(request.place)
            while isinstance(step := await self._until_ready(request), Connect):
                try:
                    opened = await stack.enter_async_context(open_(step.attempt))
                    break
                except Busy:
                    raise
                except (Unavailable, Conflict, Forbidden) as error:
                    # The port of a server that is exiting can look like another program's.
                    request.problem = error.message
                    await self._pause(request, _RECONNECT_S)
            else:
                raise self._error(step, tells_details=tells_details)
            request.place.close()
            yield opened

    async def _until_ready(self, request: _Request) -> Connect | Refusal:
        """Return the attempt to connect to, or a refusal that isn't due to a stale view."""
        step = await self._follow(request)
        if isinstance(step, Refusal):
            seen = self._view.revision
            with suppress(Unavailable):
                await self._writer.barrier()
            if self._view.revision != seen:
                return await self._follow(request)
        return step

    async def _follow(self, request: _Request) -> Connect | Refusal:
        while True:
            server = server_named(self._view, request.name)
            step = self._step(request)
            is_late = self._clock.monotonic_s() >= request.deadline_s
            if isinstance(step, Refusal) or (isinstance(step, Connect) and not request.problem):
                return step
            if is_late:
                return too_late(self._view, server, self._why(server, request), request.problem)
            if isinstance(step, Connect):
                return step
            if isinstance(step, Wait):
                request.why = self._explain(step.job_id)
                if refusal := hopeless(self._view, server, request.why, self._clock.now_ms()):
                    await self._want_node(server)
                    return refusal
                request.awaited = step.job_id if step.is_starting else request.awaited
                await self._pause(request, max(_LOOK_S, self._waiting.taken / _LOOKS_PER_S))
            else:
                await self._start(request)

    async def _want_node(self, server: Server) -> None:
        """Announce that a request needs the node on which the server runs, if it is away."""
        assert server.work is not None, "the request has waited for that job"
        node, job_id = node_of(self._view, server.work), server.work.job_id
        with suppress(Unavailable, OutcomeUnknown):  # the next request tries again
            await self._writer.write(
                lambda: want(self._view, node, job_id, self._clock.now_ms()), frees=True
            )

    async def _start(self, request: _Request) -> None:
        with suppress(OutcomeUnknown):  # the next step shows whether a job was accepted
            await self._writer.write(lambda: self._step(request))
            request.awaited = server_named(self._view, request.name).record.last

    def _step(self, request: _Request) -> Step:
        return next_step(
            self._view,
            server_named(self._view, request.name),
            awaited=request.awaited,
            caller=request.caller,
            new_id=self._new_id,
            now_ms=self._clock.now_ms(),
        )

    def _why(self, server: Server, request: _Request) -> Explanation:
        """Explain the server's job. A job expires with its first request, and forgets the cause."""
        if server.work is None or server.work.job.state == "expired":
            return request.why or {"reasons": []}
        return self._explain(server.work.job_id)

    async def _pause(self, request: _Request, at_most_s: float) -> None:
        """Wait until the server's trigger or its job changes. Raises Busy."""
        if not request.has_place:
            request.place.enter_context(self._waiting.taken_by(request.holders))
            request.has_place = True
        server, began_s = server_named(self._view, request.name), self._clock.monotonic_s()
        watched = (keys.trigger(request.name), keys.job(server.record.last))
        await self._reads.wait_for_change(watched, min(at_most_s, request.deadline_s - began_s))
        if server.work is not None and server.work.job.reservation is not None:
            waited_s = self._clock.monotonic_s() - began_s
            extra_s = min(waited_s, server.saving_ms / 1000 - request.saving_s)
            request.saving_s += extra_s
            request.deadline_s += extra_s

    def _error(self, refusal: Refusal, *, tells_details: bool) -> Unavailable:
        message = refusal.message
        if tells_details and refusal.detail:
            message += f" ({refusal.detail})"
        return Unavailable(with_node_names(self._view, message), remedy=refusal.remedy)
