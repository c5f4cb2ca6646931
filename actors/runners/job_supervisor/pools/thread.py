"""Carry requests from the job supervisor's loop to the thread of its pool, and reports back."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from operator import methodcaller
from typing import Final, NamedTuple, TypeVar, cast

from actors.runners.job_supervisor.loop_calls import LoopCalls
from actors.runners.job_supervisor.pools.port import Handover, Pool, PoolEvents, working_for

T = TypeVar("T")
_WAITING_BYTES: Final = 4 * 1024 * 1024  # then the reporting thread waits for the loop
_REPORT_BYTES: Final = 256  # counted for each report, in addition to its data


class PoolThread:
    """Runs a pool, and passes requests on to it. All methods return at once."""

    def __init__(self, pool: Pool, events: PoolEvents) -> None:
        self._pool = pool
        self._events = events
        self._loop = asyncio.new_event_loop()
        self._running = self._loop.create_task(pool.run())
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop), suppress(asyncio.CancelledError):
            self._loop.run_until_complete(self._running)

    def attach(self, handover: Handover) -> None:
        """Start or follow an attempt."""
        self._ask(handover.key, partial(self._pool.attach, handover))

    def kill(self, key: str, reason: str, grace_s: float) -> None:
        """End an attempt."""
        self._ask(key, partial(self._pool.kill, key, reason, grace_s))

    def forget(self, key: str) -> None:
        """Remove an attempt from the pool."""
        self._ask(key, partial(self._pool.forget, key))

    def close(self) -> None:
        """Disconnect, and end the thread."""
        self._ask("", self._running.cancel)

    def _ask(self, key: str, request: Callable[[], object]) -> None:
        with suppress(RuntimeError):  # the loop has ended
            self._loop.call_soon_threadsafe(working_for(key, self._events)(request))


class _StandIn(NamedTuple):
    put: Callable[[methodcaller, int], None]

    def __getattr__(self, event: str) -> Callable[..., None]:
        def report(*arguments: object, **options: object) -> None:
            size = sum(len(data) for data in arguments if isinstance(data, bytes))
            self.put(methodcaller(event, *arguments, **options), size)

        return report


class Reports:
    """Carries reports from any thread to the loop, in order, until it is closed."""

    def __init__(self, on_loop: LoopCalls) -> None:
        self._on_loop = on_loop
        self._waiting: list[Callable[[], object]] = []
        self._bytes = 0
        self._is_closed = False
        self._changed = threading.Condition()

    def to(self, deliver: Callable[[Callable[[T], object]], object]) -> T:
        """Return a stand-in for a receiver. On the loop, `deliver` gets each call to make on it."""
        return cast("T", _StandIn(lambda call, size: self._put(partial(deliver, call), size)))

    def close(self) -> None:
        """Drop all further reports, including those that are on their way."""
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()

    def _put(self, report: Callable[[], object], size: int) -> None:
        with self._changed:
            self._changed.wait_for(lambda: self._bytes < _WAITING_BYTES or self._is_closed)
            if self._is_closed:
                return
            self._waiting.append(report)
            self._bytes += size + _REPORT_BYTES
            if len(self._waiting) == 1:
                self._on_loop(self._deliver)

    def _deliver(self) -> None:
        with self._changed:
            waiting, self._waiting, self._bytes = self._waiting, [], 0
            self._changed.notify_all()
        for report in waiting:
            if not self._is_closed:
                report()
