"""The queues of concurrency keys, which hold `pending` and `waiting` work alike.

Rules:
- Work with a full key stands in one of that key's lines, and not in the backlog.
- The order is that of `rank_of`. Work ages only from the moment at which it leaves its line, so a
  long wait for a key never outweighs a priority.
- Each free permit lets the first entry of every line into the backlog, where the best entry that
  fits takes the permit. So work that can't start blocks no other work.
"""

from __future__ import annotations

import heapq
from collections.abc import Hashable, Iterator
from typing import NamedTuple

from sortedcontainers import SortedList

from actors.core.job.waiting.permits import hash_of
from actors.core.scheduling.pending import Pending
from actors.model.spec import Concurrency

_Work = tuple[str, int]  # a job's id and a task's index


class Line(NamedTuple):
    """Entries share a line only if they need the same permits and the same `room`.

    Only the first entry of a line competes, so it must fit wherever those behind it would.
    """

    hashed: str
    max: int
    room: Hashable


def _rank(entry: Pending) -> tuple[int, int, str, int]:
    return -entry.priority, entry.tie, entry.job_id, entry.task_index


class Blocked:
    """The lines of each key, by the key's hash."""

    def __init__(self) -> None:
        self._lines: dict[str, dict[Line, SortedList]] = {}
        self._places: dict[_Work, tuple[Pending, Line]] = {}

    def __len__(self) -> int:
        return len(self._places)

    def __iter__(self) -> Iterator[_Work]:
        """Yield the entries of all lines, best first."""
        queues = (queue for lines in self._lines.values() for queue in lines.values())
        return (rank[2:] for rank in heapq.merge(*queues))

    def lines(self, hashed: str) -> list[Line]:
        """Return the lines in which entries wait for a key."""
        return list(self._lines.get(hashed, ()))

    def first(self, line: Line) -> Pending | None:
        """Return the best entry of a line, or None if the line is empty."""
        queue = self._lines.get(line.hashed, {}).get(line)
        return self._places[queue[0][2:]][0] if queue else None

    def place_of(self, job_id: str, task_index: int) -> tuple[Line, int] | None:
        """Return an entry's line and the number of entries before it there, or None."""
        if (place := self._places.get((job_id, task_index))) is None:
            return None
        entry, line = place
        return line, self._lines[line.hashed][line].index(_rank(entry))

    def add(self, entry: Pending, line: Line) -> None:
        """Put an entry that stands in no line into a line."""
        self._lines.setdefault(line.hashed, {}).setdefault(line, SortedList()).add(_rank(entry))
        self._places[entry.job_id, entry.task_index] = entry, line

    def discard(self, job_id: str, task_index: int) -> None:
        """Take an entry out, if it is there."""
        if (place := self._places.pop((job_id, task_index), None)) is None:
            return
        entry, line = place
        lines = self._lines[line.hashed]
        lines[line].remove(_rank(entry))
        if not lines[line]:
            del lines[line]
        if not lines:
            del self._lines[line.hashed]


class Contenders:
    """The entries that compete for free permits, and must step back when these are gone."""

    def __init__(self) -> None:
        self._by_hash: dict[str, dict[Concurrency, dict[_Work, Pending]]] = {}
        self._limits: dict[_Work, tuple[Concurrency, ...]] = {}

    def of(self, hashed: str) -> dict[Concurrency, dict[_Work, Pending]]:
        """Return the entries that want a key, by the limit that they set for it."""
        return self._by_hash.get(hashed, {})

    def add(self, entry: Pending, limits: tuple[Concurrency, ...]) -> None:
        """Add an entry under each of its limits."""
        work = entry.job_id, entry.task_index
        self._limits[work] = tuple(dict.fromkeys(limits))
        for limit in limits:
            self._by_hash.setdefault(hash_of(limit), {}).setdefault(limit, {})[work] = entry

    def pop(self, job_id: str, task_index: int) -> tuple[Concurrency, ...]:
        """Take an entry out, and return its limits if it was there."""
        limits = self._limits.pop((job_id, task_index), ())
        for limit in limits:
            by_limit = self._by_hash[hashed := hash_of(limit)]
            del by_limit[limit][job_id, task_index]
            if not by_limit[limit]:
                del by_limit[limit]
            if not by_limit:
                del self._by_hash[hashed]
        return limits
