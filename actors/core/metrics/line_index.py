"""Relate a log's sequence numbers, which count every redraw, to the rows of a terminal."""

from __future__ import annotations

from typing import NamedTuple

import msgspec

from actors import limits
from actors.core.supervisor.log_record import LogRecord, line_count
from actors.core.text.terminal import CURSOR_UP


class LineMark(NamedTuple):
    """Of the sequence numbers below `seq`, `redraws` have added no row."""

    seq: int = 0
    redraws: int = 0


def rows_added(data: bytes) -> int:
    """Return how far some output moves the cursor down."""
    return data.count(b"\n") - data.count(CURSOR_UP)


class LineIndex(msgspec.Struct):
    """A bounded number of marks, at least `spacing` apart, and the mark at the log's end."""

    marks: list[LineMark] = msgspec.field(default_factory=lambda: [LineMark()])
    end: LineMark = LineMark()
    spacing: int = 256

    def add(self, record: LogRecord) -> None:
        """Add the next record."""
        pieces = line_count(record.data)
        redraws = self.end.redraws + pieces - rows_added(record.data)
        self.end = LineMark(record.seq + pieces, redraws)
        # A lone newline may lead to a nested bar, and be dropped together with the way back.
        if self.end.seq - self.marks[-1].seq >= self.spacing and record.data != b"\n":
            self.marks.append(self.end)
            if len(self.marks) > limits.METRIC_POINTS:
                self.marks, self.spacing = self.marks[::2], 2 * self.spacing
