"""Number the lines of a log as a terminal would, without reading the log from its start."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence

from actors import limits
from actors.core.metrics.line_index import LineMark, rows_added
from actors.core.supervisor.log_record import TRUNCATED, LogRecord
from jobd.api.jobs.log_search import PAGE_LINES, ReadPage


async def line_numbers(
    read: ReadPage,
    marks: Sequence[LineMark],
    lines: list[LogRecord],
    *,
    are_adjacent: bool,
    from_start: bool = False,
) -> dict[int, int]:
    """Return the numbers of some shown lines by their seq, counted from the nearest marks."""
    numbers: dict[int, int] = {}
    counter, number, follows = (
        _RowCounter(read, marks or [LineMark()]),
        1,
        are_adjacent and from_start,
    )
    for line in lines:
        if not follows:
            number = max(number, await counter.rows_below(line.seq) + 1)
        numbers[line.seq] = number
        number += 1 if are_adjacent else line.data.count(b"\n")
        follows = are_adjacent and not line.flags & TRUNCATED
    return numbers


class _RowCounter:
    """Moves forwards through a log. After reading as much as two searches, it only estimates."""

    def __init__(self, read: ReadPage, marks: Sequence[LineMark]) -> None:
        self._read = read
        self._marks = marks
        self._pages_left = 2 * limits.LOG_SEARCH_LINES // PAGE_LINES
        self._ahead: list[LogRecord] = []  # read but not counted, the newest first
        self._seq = self._rows = 0

    async def rows_below(self, seq: int) -> int:
        i = bisect_right(self._marks, seq, key=lambda mark: mark.seq)
        before, after = self._marks[i - 1], self._marks[min(i, len(self._marks) - 1)]
        if before.seq > self._seq:
            self._seq, self._rows = before.seq, before.seq - before.redraws
            self._ahead = [piece for piece in self._ahead if piece.seq >= before.seq]
        while before.redraws != after.redraws and await self._has_piece_below(seq):
            piece = self._ahead.pop()
            self._seq, self._rows = piece.seq + 1, self._rows + rows_added(piece.data)
        return max(self._rows, seq - after.redraws)  # dropped lines can't be counted

    async def _has_piece_below(self, seq: int) -> bool:
        if not self._ahead and self._seq < seq and self._pages_left:
            self._pages_left -= 1
            self._ahead = (await self._read(self._seq, PAGE_LINES)).lines()[::-1]
        return bool(self._ahead) and self._ahead[-1].seq < seq
