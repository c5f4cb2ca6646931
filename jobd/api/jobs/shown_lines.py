"""Turn the pieces of a log into the lines that a terminal would show, reading backwards.

Each stream has its own cursor. Text after a carriage return replaces its row, and nested progress
bars move the cursor up. A line gets the sequence number of its last piece, so the lines below a
number are the screen as it was then.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from actors import limits
from actors.core.supervisor.log_record import PARTIAL, TRUNCATED, LogRecord
from actors.core.text.terminal import CURSOR_UP, redraw_start

_KEPT_ROWS: Final = 100  # below the cursor; no screen of bars is taller


@dataclass(slots=True)
class _Row:
    text: bytes = b""
    is_whole: bool = False
    is_taken: bool = False

    def absorbs(self, text: bytes) -> bool:
        """Whether earlier text is overwritten or fits. Otherwise it needs a line of its own."""
        return self.is_whole or (
            not self.is_taken
            and len(self.text) + len(text) - redraw_start(text) <= limits.LOG_LINE_BYTES
        )

    def prepend(self, text: bytes) -> None:
        if not self.is_whole:
            text += self.text
            start = redraw_start(text)
            self.text, self.is_whole = text[start:], start > 0


class ShownLines:
    """Looks for the start of a line in the `reach` pieces and the page of bytes before its end."""

    def __init__(self, reach: int) -> None:
        self._reach = reach
        self._cursors: Counter[int] = Counter()  # by stream
        self._rows: dict[tuple[int, int], _Row] = {}  # by stream and cursor
        self._pending: deque[tuple[LogRecord, list[_Row], int]] = deque()
        self._read_bytes = 0

    @property
    def pending_below(self) -> int:
        """The sequence number behind the newest line that is still incomplete, or 0."""
        return self._pending[0][0].seq + 1 if self._pending else 0

    def add(self, pieces: list[LogRecord], gaps: list[tuple[int, int]]) -> Iterator[LogRecord]:
        """Add the pieces before all earlier additions. Yield the complete lines, newest first."""
        starts = {start for start, _ in gaps}
        for piece in reversed(pieces):
            if piece.seq + 1 in starts:
                drawn = {key: row for key, row in self._rows.items() if row.is_whole}
                yield from self.flush()
                if not piece.flags & TRUNCATED:  # only redraws are missing, so the bars go on
                    self._rows = drawn
            self._add(piece)
            while self._pending and self._is_ready(piece.seq):
                yield from self._take()

    def flush(self) -> Iterator[LogRecord]:
        """Yield the remaining lines, at a gap or at the start of the log."""
        while self._pending:
            yield from self._take()
        self._rows.clear()

    def _add(self, piece: LogRecord) -> None:
        stream, ends_line = piece.stream, not piece.flags & PARTIAL
        self._read_bytes += len(piece.data)
        if ends_line:
            self._move(stream, -1)
        rows: list[_Row] = []
        for i, text in enumerate(reversed(piece.data.removesuffix(b"\n").split(CURSOR_UP))):
            if i:
                self._move(stream, 1)
            if not text and (i or not ends_line):
                continue
            row = self._rows.get(key := (stream, self._cursors[stream]))
            if row is None or not row.absorbs(text):
                row = self._rows[key] = _Row()
                rows.append(row)
            row.prepend(text)
        if rows:
            self._pending.append((piece, rows, self._read_bytes))

    def _move(self, stream: int, rows: int) -> None:
        cursor = self._cursors[stream]
        if (row := self._rows.get((stream, cursor))) and row.text:
            row.is_whole = True
        self._rows.pop((stream, cursor - rows * _KEPT_ROWS), None)
        self._cursors[stream] += rows

    def _is_ready(self, seq: int) -> bool:
        last, rows, read_bytes = self._pending[0]
        return (
            all(row.is_whole for row in rows)
            or last.seq - seq >= self._reach
            or self._read_bytes - read_bytes >= limits.LOG_PAGE_BYTES
        )

    def _take(self) -> Iterator[LogRecord]:
        last, rows, _ = self._pending.popleft()
        texts = [row.text for row in rows]
        for row in rows:
            row.text, row.is_taken = b"", True
        if CURSOR_UP not in last.data:
            data = texts[0] + b"\n" * last.data.endswith(b"\n")
            yield last if data == last.data else last._replace(data=data)
        elif bars := b"  ".join(text.rstrip() for text in texts if text.strip()):
            yield last._replace(data=bars + b"\n", flags=0)  # one number can't name two lines
