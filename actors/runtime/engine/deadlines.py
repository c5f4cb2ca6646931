"""Tracks the deadlines of pending requests in 50 ms buckets, and forgets answered ones at once.

A heap with one timer per request would keep answered requests until their deadline. At 100,000
requests a second and a 30 s timeout, it would hold three million entries.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, Protocol

from actors.runtime.engine.cell import TimerHandle

BUCKET_MS: Final = 50  # an ask expires at most this much after its deadline


class Expiring(Protocol):
    """A pending request. It removes itself from its bucket when the response arrives."""

    bucket: dict[Any, None] | None


class Deadlines:
    """The deadlines of pending requests. `call_at(ms, function, number)` sets a bucket's timer."""

    def __init__(
        self,
        call_at: Callable[[int, Callable[[int], None], int], TimerHandle],
        expire: Callable[[Any], None],
    ) -> None:
        self._buckets: dict[int, dict[Any, None]] = {}
        self._timers: dict[int, TimerHandle] = {}
        self._call_at = call_at
        self._expire = expire

    def add(self, waiting: Expiring, deadline_ms: int) -> None:
        """Expire a request at the end of the bucket that contains its deadline."""
        number = deadline_ms // BUCKET_MS + 1
        bucket = self._buckets.get(number)
        if bucket is None:
            bucket = self._buckets[number] = {}
            self._timers[number] = self._call_at(number * BUCKET_MS, self._run, number)
        bucket[waiting] = None
        waiting.bucket = bucket

    def expire_all(self) -> None:
        """Expire the pending requests now, and cancel the timers."""
        for number, timer in list(self._timers.items()):
            timer.cancel()
            self._run(number)

    def _run(self, number: int) -> None:
        del self._timers[number]
        for waiting in list(self._buckets.pop(number)):  # each leaves the bucket while it expires
            self._expire(waiting)
