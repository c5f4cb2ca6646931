"""The priority queue of jobs and tasks that are eligible to run.

A priority from `URGENT` up is fixed. A lower priority gains points as its job waits, but stays
below `URGENT`. Ties go in submission order. Waiting is counted in wall-clock minute boundaries, so
the aging entries keep their order. An entry that stops aging moves, once, to the list of fixed
priorities. Adding, removing and ranking an entry are O(log n), and time never requires a sort.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Final

import msgspec
from sortedcontainers import SortedList

from actors.core.job.waiting.priority import URGENT

GPU_PACE: Final = 60  # the minutes of waiting that earn a point among the jobs that need GPUs
_CAP: Final = URGENT - 1
_MINUTE_MS: Final = 60_000


class Pending(msgspec.Struct, frozen=True):
    """A job without fan-out (index 0) or a task that waits for a slot. Times are Unix ms."""

    job_id: str
    task_index: int
    priority: int
    place_ms: int  # its priority ages from here
    tie: int  # see `rank_of`


class Order(msgspec.Struct, frozen=True, order=True, gc=False):
    """A sort key: the smaller, the better."""

    handicap: int
    tie: int
    job_id: str
    task_index: int


def order_at(entry: Pending, now_ms: int, pace: int = 1) -> Order:
    """Return an entry's sort key at a moment, if `pace` minutes of waiting earn a point."""
    worth = entry.priority * pace
    if entry.priority < _CAP:
        worth = min(_CAP * pace, worth + now_ms // _MINUTE_MS - entry.place_ms // _MINUTE_MS)
    return Order(-worth, entry.tie, entry.job_id, entry.task_index)


class PendingQueue:
    """The pending set, in the order of `order_at`.

    Time goes forwards only: an earlier `now_ms` than one seen before reads as that one.
    """

    def __init__(self, pace: int = 1) -> None:
        self._pace = pace
        self._entries: dict[tuple[str, int], Pending] = {}
        self._aging: SortedList = SortedList()  # by the minute in which they stop aging
        self._fixed: SortedList = SortedList()  # by negated priority
        self._minute = 0

    def __len__(self) -> int:
        return len(self._entries)

    def add(self, entry: Pending) -> None:
        """Add an entry; one of the same job and task is replaced."""
        self.discard(entry.job_id, entry.task_index)
        self._entries[entry.job_id, entry.task_index] = entry
        line, order = self._locate(entry)
        line.add(order)

    def discard(self, job_id: str, task_index: int) -> None:
        """Take an entry out, if it is there."""
        if (entry := self._entries.pop((job_id, task_index), None)) is not None:
            line, order = self._locate(entry)
            line.remove(order)

    def best_first(self, now_ms: int) -> Iterator[Pending]:
        """Yield the entries, best first. The queue must not change while this is in use."""
        self._advance(now_ms)
        for order in chain(self._fixed, self._aging):
            yield self._entries[order.job_id, order.task_index]

    def get(self, job_id: str, task_index: int) -> Pending | None:
        """Return an entry, None when it is not here."""
        return self._entries.get((job_id, task_index))

    def better_than(self, entry: Pending, now_ms: int) -> int:
        """Return how many entries are better than one that may be in another queue."""
        self._advance(now_ms)
        line, order = self._locate(entry)
        return int(line.bisect_left(order)) + (len(self._fixed) if line is self._aging else 0)

    def _locate(self, entry: Pending) -> tuple[SortedList, Order]:
        line = self._aging
        handicap = entry.place_ms // _MINUTE_MS + (_CAP - entry.priority) * self._pace
        if entry.priority >= _CAP or handicap <= self._minute:
            line, handicap = self._fixed, -max(entry.priority, _CAP)
        return line, Order(handicap, entry.tie, entry.job_id, entry.task_index)

    def _advance(self, now_ms: int) -> None:
        """Move the entries that have stopped aging; each entry is moved at most once."""
        self._minute = max(self._minute, now_ms // _MINUTE_MS)
        while self._aging and self._aging[0].handicap <= self._minute:
            self._fixed.add(msgspec.structs.replace(self._aging.pop(0), handicap=-_CAP))
