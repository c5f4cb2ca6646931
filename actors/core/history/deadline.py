"""Decide when a node records what has finished.

Finished records wait in the store, so that the history process seldom has to run. Each is due after
half of the time for which the store keeps it, so every node has it well before its eviction.
"""

from __future__ import annotations

from typing import Final

from actors import limits
from actors.core.job.evict import is_kept_briefly
from actors.model.job import Job
from actors.model.spec import JobSpec

_LATE_MS: Final = 60_000


def wait_ms(job: Job | None = None, spec: JobSpec | None = None) -> int:
    """Return how long a finished job may wait. Without one, this is the time for anything else."""
    is_brief = job is not None and spec is not None and is_kept_briefly(job, spec)
    keep_s = limits.TERMINAL_KEEP_S
    if is_brief:
        keep_s = min(limits.CONSUMER_KEEP_S, keep_s)
    return int(keep_s * 1000 / 2)


class Deadline:
    """The time of the next recording, and the goal of the recording that is under way."""

    def __init__(self) -> None:
        self.next_ms: int | None = None
        self.goal = 0  # everything below this revision is due
        self.is_late = False  # so records may have been evicted while they waited
        self._due_ms: int | None = None  # when the unfinished recording became due

    def by(self, time_ms: int) -> None:
        """Record no later than at this time."""
        if self.next_ms is None or time_ms < self.next_ms:
            self.next_ms = time_ms

    def has_come(self, now_ms: int) -> bool:
        """Return whether a recording has to begin."""
        return self.next_ms is not None and self.next_ms <= now_ms

    def begin(self, revision: int, now_ms: int) -> None:
        """Make everything up to a revision due."""
        due_ms = now_ms if self.next_ms is None else min(self.next_ms, now_ms)
        self.next_ms, self.goal = None, revision + 1
        self.is_late |= now_ms - due_ms > _LATE_MS
        if self._due_ms is None:
            self._due_ms = due_ms

    def reach(self, revision: int, now_ms: int) -> None:
        """Note that the history has everything below a revision."""
        if revision >= self.goal:
            self._due_ms, self.is_late = None, False
        elif self._due_ms is None:  # a new file has replaced the history
            self._due_ms = now_ms

    def overdue_s(self, now_ms: int) -> float:
        """Return how long ago the unfinished recording became due."""
        return 0.0 if self._due_ms is None else max(0, now_ms - self._due_ms) / 1000
