"""Find the drawings of a progress bar that a later drawing has replaced."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from actors.core.supervisor.log_record import PARTIAL, STDERR, STDOUT, LogRecord
from actors.core.text.terminal import CURSOR_UP, redraw_start, without_escapes

_ROW_MOVES: Final = {b"\n": 1, CURSOR_UP: -1}
_MOVES: Final = re.compile(rb"(\r|\n|%b)" % re.escape(CURSOR_UP))
_Cursor = tuple[int, bool]  # its row, and whether the next text replaces that row


def draws_over(record: LogRecord, earlier: LogRecord) -> bool:
    """Return whether a record replaces all of its stream's previous record on a terminal."""
    if earlier.flags != PARTIAL or CURSOR_UP in earlier.data:
        return False
    return redraw_start(record.data.partition(b"\n")[0].partition(CURSOR_UP)[0]) > 0


def may_be_drawing(record: LogRecord) -> bool:
    """Rule out ordinary lines at a fraction of the cost of `superseded`."""
    return b"\r" in record.data and (record.flags == PARTIAL or CURSOR_UP in record.data)


def superseded(records: list[LogRecord]) -> Iterator[LogRecord]:
    """Yield the records without which a terminal would end up with the same screen.

    These are runs of records whose text is overwritten, and which leave the cursor where it was.
    """
    for stream in (STDOUT, STDERR):
        own = [record for record in records if record.stream == stream]
        cursors, visible = _played(own)
        starts: dict[_Cursor, int] = {}
        for i, cursor in enumerate(cursors):
            if cursor in starts:
                yield from own[starts[cursor] : i]
                starts.clear()
            starts[cursor] = i
            if i in visible:
                starts.clear()


def _played(records: list[LogRecord]) -> tuple[list[_Cursor], set[int]]:
    """Return the cursor before and after each record, and the indexes of the visible records."""
    row, replaces = 0, False
    cursors = [(row, replaces)]
    writers: dict[int, list[int]] = {}  # by row
    for i, record in enumerate(records):
        for part in filter(None, _MOVES.split(record.data)):
            if part in _ROW_MOVES:
                row, replaces = row + _ROW_MOVES[part], False
            elif part == b"\r":
                replaces = True
            elif replaces and without_escapes(part):
                writers[row], replaces = [i], False
            else:
                writers.setdefault(row, []).append(i)
        cursors.append((row, replaces))
    return cursors, {i for indexes in writers.values() for i in indexes}
