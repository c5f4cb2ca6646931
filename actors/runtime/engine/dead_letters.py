"""Counts messages that couldn't be delivered or handled, and keeps the latest in a ring buffer."""

from __future__ import annotations

from collections import deque
from typing import NamedTuple

from actors import limits


class DeadLetterRow(NamedTuple):
    """An unhandled message. If it crashed its actor, `detail` is the traceback."""

    time_ms: int
    to: str
    sender: str | None
    message: str  # its type: contents may be secret
    reason: str
    detail: str


class DeadLetters:
    """The latest dead letters, oldest first. `count` and `by_reason` also include older ones."""

    def __init__(self) -> None:
        self._ring: deque[DeadLetterRow] = deque(maxlen=limits.DEAD_LETTERS_KEPT)
        self.by_reason: dict[str, int] = {}

    @property
    def count(self) -> int:
        """The total number of dead letters."""
        return sum(self.by_reason.values())

    def add(self, row: DeadLetterRow) -> None:
        """Add a row, and drop the oldest one if the buffer is full."""
        self._ring.append(row)
        self.by_reason[row.reason] = self.by_reason.get(row.reason, 0) + 1

    def rows(self) -> list[DeadLetterRow]:
        """Return the rows in the buffer, oldest first."""
        return list(self._ring)
