"""The waiting work that has to be placed again, at once or when its wait for a node ends.

A long queue takes many steps of the scheduler. Meanwhile some entries are offered to the wrong
nodes, which is safe because each claim decides from the state.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from sortedcontainers import SortedList

from actors.model.job import Job, Task
from actors.model.keys import Key


class Revisits:
    """The keys of jobs and tasks, by the change that has outdated them or by their time."""

    def __init__(self) -> None:
        self._outdated: dict[str, Iterator[Key[Job | Task]]] = {}
        self._times: dict[Key[Job | Task], int] = {}
        self._by_time = SortedList()

    def after_change(self, changed: str, work: Iterable[Key[Job | Task]]) -> None:
        """Add the work that depends on a changed key. It replaces that of an earlier change."""
        self._outdated[changed] = iter(work)

    def at(self, work: Key[Job | Task], time_ms: int) -> None:
        """Add work that has no time yet."""
        self._times[work] = time_ms
        self._by_time.add((time_ms, work))

    def discard_time(self, work: Key[Job | Task]) -> None:
        """Forget the time of work, if it has one."""
        if (time_ms := self._times.pop(work, None)) is not None:
            self._by_time.remove((time_ms, work))

    def take(self, now_ms: int) -> Key[Job | Task] | None:
        """Remove and return work that is due, or None."""
        while self._outdated:
            changed, outdated = next(iter(self._outdated.items()))
            if work := next(outdated, None):
                return work
            del self._outdated[changed]
        if self.left_ms(now_ms) != 0:
            return None
        due: Key[Job | Task] = self._by_time[0][1]
        self.discard_time(due)
        return due

    def left_ms(self, now_ms: int) -> int | None:
        """Return the milliseconds until any work may be due, or None if there is none."""
        if self._outdated:
            return 0
        return max(0, int(self._by_time[0][0]) - now_ms) if self._times else None
