"""Read barriers that keep a write request from being answered from stale state.

A node applies writes slightly after other nodes have acknowledged them. Commits are still correct,
because the store checks each transaction's preconditions. But responses such as "there is no such
job" or "it is already paused" rely only on local reads. Before it gives such a response to a write
request, the node catches up, once per request, and decides again. `Writer` does this for the result
of a decision, and `route.perform` for a handler that fails before it reaches a decision.

Tokens have the same problem. Every transaction of a request checks that its token still exists, so
a revoked token can't change anything at any node. An unknown token may have just been created at
another node, so it is rejected only after a barrier. Such callers share a rate-limited
`StrangersBarrier`, which keeps unauthenticated requests from overloading the cluster.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from typing import Final, Self

from actors import limits
from actors.core.store.script_write import ScriptWrite

Barrier = Callable[[], Awaitable[None]]  # returns once all that was acknowledged before is applied


class CatchUp:
    """Tracks whether this node has applied every write acknowledged before a request arrived.

    `credentials` returns the keys of the request's token and browser session, if any. They change
    when a job's token is replaced. `script` is the call of a JavaScript job for which the request
    is made, if any.
    """

    def __init__(
        self,
        credentials: Callable[[], tuple[str, ...]] = lambda: (),
        script: ScriptWrite | None = None,
    ) -> None:
        self.is_done = False
        self.credentials = credentials
        self.script = script

    async def by(self, barrier: Barrier) -> None:
        """Pass the barrier, unless this request has already caught up. Raises its errors."""
        if not self.is_done:
            await barrier()
            self.is_done = True

    def __enter__(self) -> Self:
        """Make this the CatchUp of the current request."""
        self._before = _OF_REQUEST.set(self)
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if kind is not GeneratorExit:  # the collector closes an abandoned task in another context
            _OF_REQUEST.reset(self._before)


_OF_REQUEST: Final[ContextVar[CatchUp | None]] = ContextVar("catch_up", default=None)


def catch_up_of_request() -> CatchUp:
    """Return the current request's CatchUp, or a new one outside a request."""
    return _OF_REQUEST.get() or CatchUp()


class StrangersBarrier:
    """A barrier that its callers share. It starts at most once every STRANGER_CATCH_UP_MS."""

    def __init__(self, barrier: Barrier) -> None:
        self._barrier = barrier
        self._next: asyncio.Task[None] | None = None  # has not begun: good for all who come now
        self._free_s = 0.0

    async def wait(self) -> None:
        """Wait until every write acknowledged so far is applied. Raises the barrier's errors."""
        if self._next is None:
            self._next = asyncio.ensure_future(self._begin())
            self._next.add_done_callback(_look_at)
        await asyncio.shield(self._next)

    async def _begin(self) -> None:
        loop = asyncio.get_running_loop()
        await asyncio.sleep(self._free_s - loop.time())
        self._next, self._free_s = None, loop.time() + limits.STRANGER_CATCH_UP_MS / 1000
        await self._barrier()


def _look_at(task: asyncio.Task[None]) -> None:
    """Retrieve a task's error, so that asyncio doesn't log it if every waiter has left."""
    if not task.cancelled():
        task.exception()
