"""Search the lines that a terminal would show of an attempt's log, forwards or backwards.

Both directions read ordinary forward pages, so they also work for a log on another node. A request
stops after `LOG_SEARCH_LINES` pieces and returns the position from which to continue.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from actors import limits
from actors.core.disk.ports import LogPage
from actors.core.supervisor.log_record import PARTIAL, LogRecord, lines_of, seq_behind, split_at
from actors.core.text.terminal import moves_up, without_escapes
from jobd.api.jobs.shown_lines import ShownLines

PAGE_LINES: Final = 2_000
_FULL_PAGES: Final = 16  # of `LOG_PAGE_BYTES`, after which a backward request stops too
ReadPage = Callable[[int, int], Awaitable[LogPage]]  # from a seq on, at most so many lines


@dataclass(frozen=True)
class LineFilter:
    """Accepts the lines of a stream (None: any) that contain a text, in any case.

    A line's escape sequences are ignored, unless the text itself contains an escape character.
    """

    text: str = ""
    stream: int | None = None

    def accepts(self, line: LogRecord) -> bool:
        """Return whether a shown line is wanted."""
        return self.stream in (None, line.stream) and (not self.text or self._is_in(line.data))

    def rejects_all(self, record: LogRecord) -> bool:
        """Return whether no line of a stored record is wanted, even after its redraws."""
        # A redraw that begins within a title or a link uncovers the rest of that sequence.
        may_uncover = b"\r" in record.data and b"\x1b]" in record.data
        return not (may_uncover or self.accepts(record))

    @cached_property
    def _folded(self) -> str:
        return self.text.casefold()

    def _is_in(self, data: bytes) -> bool:
        shown = data if "\x1b" in self.text else without_escapes(data)
        return self._folded in shown.decode(errors="replace").casefold()


async def first_lines(read: ReadPage, wanted: LineFilter, seq: int, count: int) -> LogPage:
    """Return the first wanted lines from a seq on."""
    found: list[LogRecord] = []
    gaps: list[tuple[int, int]] = []
    begun, missing, _ = await _between(read, max(0, seq - PAGE_LINES), seq)
    for _ in range(limits.LOG_SEARCH_LINES // PAGE_LINES):
        page = await read(seq, PAGE_LINES)
        records = begun + page.records
        screen = ShownLines(PAGE_LINES, None if _moves_up(records) else wanted.rejects_all)
        gaps += page.gaps
        lines = [*screen.add(records, missing + gaps), *screen.flush()][::-1]
        found += (line for line in lines if line.seq >= seq and wanted.accepts(line))
        newest = {line.stream: line for line in lines}
        begun = sorted(line for line in newest.values() if line.flags & PARTIAL)
        if (fit := _fitting(found, count)) < len(found):
            seq = found[fit].seq
            return LogPage(found[:fit], seq, False, [gap for gap in gaps if gap[0] < seq])
        seq = page.next_seq
        if page.end or not page.records:
            break
    return LogPage(found, seq, page.end, gaps)


async def last_lines(
    read: ReadPage,
    wanted: LineFilter,
    before: int | None,
    count: int,
    read_recent: Callable[[], Awaitable[list[LogRecord]]] | None = None,
    *,
    may_skip: bool = True,
) -> tuple[LogPage, int]:
    """Return the last wanted lines below a seq, and the seq below which older ones may be.

    `read_recent` returns `LogSummary.recent`, which saves reading hours of redraws. A search that
    `may_skip` lines starts over without skipping if an earlier record moves the cursor up.
    """
    last = await read(-1, 1)
    top = high = max(0, last.next_seq if before is None else min(before, last.next_seq))
    found: list[LogRecord] = []  # the newest first
    gaps: list[tuple[int, int]] = []
    recent: list[LogRecord] | None = None
    may_skip = may_skip and wanted != LineFilter()
    screen = ShownLines(PAGE_LINES, wanted.rejects_all if may_skip else None)
    width, room = min(count + 1, PAGE_LINES), _FULL_PAGES * limits.LOG_PAGE_BYTES
    for _ in range(limits.LOG_SEARCH_LINES // PAGE_LINES):
        if pieces := _pieces_below(recent, high):
            high = pieces[0].seq
        else:
            pieces, missing, high = await _between(read, max(0, high - width), high)
            if missing and missing[0][0] == high:  # the dropped middle may have millions of lines
                high = await _start_of_gap(read, high)
                missing[0] = (high, missing[0][1])
            gaps = missing + gaps
        if may_skip and _moves_up(pieces):
            return await last_lines(read, wanted, before, count, read_recent, may_skip=False)
        size = _size(pieces)
        width, room = len(pieces) if size >= limits.LOG_PAGE_BYTES else PAGE_LINES, room - size
        found += filter(wanted.accepts, screen.add(pieces, gaps))
        # Without an older line, the next page could begin within a bar that this page shows.
        is_done = len(found) == count and screen.pending_below
        if not high or is_done or room <= 0 or _fitting(found, count) < len(found):
            break
        if read_recent and recent is None and any(piece.flags & PARTIAL for piece in pieces):
            recent = await read_recent()
    if not high or screen.pending_below == top:
        found += filter(wanted.accepts, screen.flush())
    high = screen.pending_below or high
    if (fit := _fitting(found, count)) < len(found):
        found, high = found[:fit], found[fit].seq + 1
    gaps = [gap for gap in gaps if gap[0] >= high]
    return LogPage(found[::-1], top, last.end and top >= last.next_seq, gaps), high


def _moves_up(records: list[LogRecord]) -> bool:
    return any(moves_up(record.data) for record in records)


def _size(records: list[LogRecord]) -> int:
    return sum(len(record.data) for record in records)


def _pieces_below(recent: list[LogRecord] | None, high: int) -> list[LogRecord]:
    """Return a page of the pieces just below a seq, if the records reach up to it."""
    if not recent or seq_behind(recent[-1]) < high:
        return []
    return [piece for piece in lines_of(recent) if piece.seq < high][-PAGE_LINES:]


async def _between(
    read: ReadPage, low: int, high: int
) -> tuple[list[LogRecord], list[tuple[int, int]], int]:
    """Return the last records of [low, high) that fit in a page, their gaps, and their start.

    If they fill the page, each of them is a single piece.
    """
    pieces: list[LogRecord] = []
    gaps: list[tuple[int, int]] = []
    seq = low
    while seq < high:
        page = await read(seq, high - seq)
        pieces += (record for record in page.records if record.seq < high)
        if pieces and seq_behind(pieces[-1]) > high:
            pieces[-1] = split_at(pieces[-1], high)[0]
        gaps += [(start, min(end, high)) for start, end in page.gaps if start < high]
        seq = page.next_seq if page.records else high
        if _size(pieces) < limits.LOG_PAGE_BYTES:
            continue
        pieces = list(lines_of(pieces))
        if (fit := _fitting(pieces[::-1], len(pieces))) < len(pieces):
            del pieces[:-fit]
            low = pieces[0].seq
        if seq < high - len(pieces):  # the pieces in between wouldn't fit either
            low = seq = high - len(pieces)
            pieces = []
    return pieces, [gap for gap in gaps if gap[0] >= low], low


async def _start_of_gap(read: ReadPage, missing: int) -> int:
    """Return where the gap around a missing seq begins, by bisection."""
    low, high = 0, missing
    while low < high:
        middle = (low + high) // 2
        lines = (await read(middle, 1)).records
        if lines and lines[0].seq < missing:
            low = lines[0].seq + 1
        else:
            high = middle
    return low


def _fitting(lines: list[LogRecord], count: int) -> int:
    """Return how many of the first lines a page takes."""
    size = 0
    for i, line in enumerate(lines):
        if i == count or size >= limits.LOG_PAGE_BYTES:
            return i
        size += len(line.data)
    return len(lines)
