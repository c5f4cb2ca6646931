"""Turn the pieces of a log into the lines that a terminal would show, reading backwards.

Each stream has its own cursor. Text after a carriage return replaces its row, and nested progress
bars move the cursor up. A line gets the sequence number of its last piece, so the lines below a
number are the screen as it was then.

As long as nothing moves the cursor up, a whole line has no effect on any other. A search can then
pass over many lines at once.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Final

from actors import limits
from actors.core.supervisor.log_record import (
    PARTIAL,
    TRUNCATED,
    LogRecord,
    line_count,
    lines_of,
    seq_behind,
    split_at,
)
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
    """Looks for the start of a line in the `reach` pieces and the page of bytes before its end.

    It leaves out the whole lines of each record that `is_irrelevant`. Pass that test only if no
    record moves the cursor up.
    """

    def __init__(
        self, reach: int, is_irrelevant: Callable[[LogRecord], bool] | None = None
    ) -> None:
        self._reach = reach
        self._is_irrelevant = is_irrelevant
        self._cursors: Counter[int] = Counter()  # by stream
        self._rows: dict[tuple[int, int], _Row] = {}  # by stream and cursor
        self._pending: deque[tuple[LogRecord, list[_Row], int]] = deque()
        self._read_bytes = 0

    @property
    def pending_below(self) -> int:
        """The sequence number behind the newest line that is still incomplete, or 0."""
        return self._pending[0][0].seq + 1 if self._pending else 0

    def add(self, records: list[LogRecord], gaps: list[tuple[int, int]]) -> Iterator[LogRecord]:
        """Add the records before all earlier additions. Yield the complete lines, newest first."""
        starts = {start for start, _ in gaps}
        for piece, is_skipped in reversed(self._pieces_of(records)):
            if starts and seq_behind(piece) in starts:
                drawn = {key: row for key, row in self._rows.items() if row.is_whole}
                yield from self.flush()
                if not piece.flags & TRUNCATED:  # only redraws are missing, so the bars go on
                    self._rows = drawn
            self._read_bytes += len(piece.data)
            if not is_skipped:
                self._add(piece)
            while self._pending and self._is_ready(piece.seq):
                yield from self._take()

    def flush(self) -> Iterator[LogRecord]:
        """Yield the remaining lines, at a gap or at the start of the log."""
        while self._pending:
            yield from self._take()
        self._rows.clear()

    def _pieces_of(self, records: list[LogRecord]) -> list[tuple[LogRecord, bool]]:
        """Cut records into single pieces and runs of irrelevant lines, which are marked True."""
        if (is_irrelevant := self._is_irrelevant) is None:
            return [(line, False) for line in lines_of(records)]
        pieces: list[tuple[LogRecord, bool]] = []
        at_line_start: set[int] = set()  # the streams that are known to have no open line
        uncut = records[::-1]
        while uncut:
            record = uncut.pop()
            if record.flags & PARTIAL:
                pieces += ((line, False) for line in lines_of([record]))
                at_line_start.discard(record.stream)
            elif record.stream in at_line_start and is_irrelevant(record):
                pieces.append((record, True))
            elif (count := line_count(record.data)) > 1:
                first_lines = count // 2 if record.stream in at_line_start else 1
                uncut += reversed(split_at(record, record.seq + first_lines))
            else:
                pieces.append((record, False))
                at_line_start.add(record.stream)
        return pieces

    def _add(self, piece: LogRecord) -> None:
        stream, ends_line = piece.stream, not piece.flags & PARTIAL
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
