"""Decide when a job supervisor writes its queued frames to the node.

Exits that arrive together share a sync and the turns of the node's actors. So the exit of an
attempt that has only just started waits for other such attempts. As in Nagle's algorithm, it also
waits while the node is still recording the exits of the previous batch.

Invariants
1. No frame waits for longer than `DELAY_S`.
2. Only starts and lists of workers wait, and the exits whose starts are in the same batch.
"""

from __future__ import annotations

import math
from typing import Final

from actors.core.supervisor.supervisor_protocol import Exited, GpuWorkers, Started

DELAY_S: Final = 0.005


class ReportBatch:
    """Follows the frames since the last write. Times are monotonic seconds."""

    def __init__(self) -> None:
        self.deadline = math.inf
        self._running: set[str] = set()
        self._exited: set[str] = set()
        self._unacknowledged: set[str] = set()
        self._is_urgent = False

    def add(self, frame: object, now: float) -> None:
        """Note a frame that has been queued."""
        if isinstance(frame, Started):
            self._running.add(frame.attempt)
            self.deadline = min(self.deadline, now + DELAY_S)
        elif isinstance(frame, Exited) and frame.attempt in self._running:
            self._running.remove(frame.attempt)
            self._exited.add(frame.attempt)
        elif not isinstance(frame, GpuWorkers):
            self._is_urgent = True

    def acknowledged(self, attempt: str) -> None:
        """Note that the node has recorded an exit."""
        self._unacknowledged.discard(attempt)

    def waits(self, now: float) -> bool:
        """Return whether the queued frames should wait for more."""
        expects_more = bool(self._running or (self._exited and self._unacknowledged))
        return expects_more and not self._is_urgent and now < self.deadline

    def written(self, *, has_backlog: bool) -> None:
        """Begin the next batch. A backlog that the socket didn't take doesn't wait again."""
        if self._exited:
            self._unacknowledged, self._exited = self._exited, set()
        self._running.clear()
        self.deadline, self._is_urgent = math.inf, has_backlog
