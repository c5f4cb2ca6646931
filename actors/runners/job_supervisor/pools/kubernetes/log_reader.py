"""Give the bytes of a container's log their positions, however often the log is read again.

Kubernetes serves a log from a point in time, with a timestamp before each line. Timestamps can be
equal or out of order, because stdout and stderr are stamped separately. A *mark* is therefore a
line that is later than all lines before it. A reading that begins earlier reaches that line before
any later line, unless the kubelet has rotated the line away.

A stream that reaches the end of a rotated file continues in the newest file, and silently skips any
files between. A kubelet checks a log every ten seconds, but compresses an older file before each
rotation, so on a busy machine two rotations can be a few seconds closer. A skip therefore happens
only to a stream that is far behind, and its timestamps then jump. A stream that has kept up has
missed no file, so a reading that follows it at once needn't find its mark.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable
from datetime import UTC, datetime
from functools import lru_cache
from typing import Final, NamedTuple

_STAMP: Final = re.compile(rb"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d) ")
_LINE: Final = re.compile(b"(?m)^" + _STAMP.pattern)
_STAMP_BYTES: Final = len("2006-01-02T15:04:05.000000000+07:00 ")
_SECOND_NS: Final = 10**9
_COMPLAINT_BYTES: Final = 300
_BEHIND_S: Final = 4.0  # less than a jump, because the cluster's time can be a second late
_JUMP_S: Final = 5.0
_AT_ONCE_S: Final = 3.0
HELD_BYTES: Final = 64 * 1024  # of a line that is held back, because a gap may follow it


class Sink(NamedTuple):
    """Receives a log: its bytes and its gaps, each with a position, and notes."""

    wrote: Callable[[int, bytes], None]
    skipped: Callable[[int, str], None]
    noted: Callable[[str], None]


class Mark(NamedTuple):
    """A line's timestamp and position, and how far the log had been read when this was noted."""

    time_ns: int = 0
    position: int = 0
    end: int = 0


class Piece(NamedTuple):
    """Bytes of the log. With `gap_at`, lines may be missing at that position."""

    position: int
    data: bytes
    gap_at: int | None


class LogReader:
    """Reads on from the mark `start`. `newest` is the last mark of any earlier reader."""

    def __init__(self, start: Mark, newest: Mark) -> None:
        self.newest = newest
        self.first_ns = 0  # of the log's first line, if this reader has seen it
        self._mark = start
        self._has_open_line = False
        self._kept_up_until: float | None = None
        self.begin()

    def begin(self, now: float = 0, *, follows: bool = False) -> str:
        """Begin another reading. Return the time from which it needs lines, or an empty text."""
        until, self._kept_up_until = self._kept_up_until, None
        self._is_seamless = until is not None and now < until + _AT_ONCE_S
        self._begun_at, self._follows = now, follows
        self._is_behind = False
        self._held = b""
        self.complaint = b""  # a last line without a timestamp, which is an error of the kubelet
        self._position: int | None = None  # unknown until the mark is found
        self._head = b""  # of a line whose timestamp is incomplete
        self._is_in_line = self._keeps_line = self._has_gap = False
        if not self._mark.time_ns:
            return ""
        since = datetime.fromtimestamp(self._mark.time_ns // _SECOND_NS - 1, UTC)
        return f"{since:%Y-%m-%dT%H:%M:%SZ}"

    @property
    def is_searching(self) -> bool:
        """Whether this reading has no connection with the earlier readings so far."""
        return self._position is None and bool(self._mark.time_ns) and not self._is_seamless

    @property
    def has_kept_up(self) -> bool:
        """Whether a stream has ended, and was not far behind."""
        return self._kept_up_until is not None

    @property
    def after_gap(self) -> int:
        """The position after a gap. It leaves room for a newline that ends an unfinished line."""
        return self.newest.end + self._has_open_line

    def take(self, data: bytes, now: float) -> list[Piece]:
        """Take the bytes that arrive at a time. Far behind, a line waits for the next line."""
        data, self._held = self._held + data, b""
        pieces = []
        if self._is_behind and self._position is not None:
            while jump := self._jump_in(data):
                # The kubelet may have joined the line before a jump from the halves of two lines.
                pieces.append(self.feed(data[: jump[0]]))
                data, self._position = data[jump[1] :], None
                self._is_seamless = self._has_gap = self._is_in_line = False
                self._head = b""
            last = data.rfind(b"\n", 0, max(0, data.rfind(b"\n"))) + 1
            if len(data) - last < HELD_BYTES:
                data, self._held = data[:last], data[last:]
        pieces.append(self.feed(data))
        latest_ns = _time_ns(stamp) if (stamp := _STAMP.match(self._held)) else self._mark.time_ns
        behind_s = now - max(self._begun_at, latest_ns / _SECOND_NS)
        self._is_behind = self._follows and behind_s > _BEHIND_S
        return pieces

    def _jump_in(self, data: bytes) -> tuple[int, int] | None:
        """Return where the lines before and after the first jump begin."""
        before_s = self._mark.time_ns / _SECOND_NS if self._position is not None else math.inf
        before = 0
        for stamp in _LINE.finditer(data, int(self._is_in_line)):
            time_s = _time_ns(stamp) / _SECOND_NS
            if time_s > max(before_s, self._begun_at) + _JUMP_S:
                return before, stamp.start()
            before_s, before = time_s, stamp.start()
        return None

    def end(self, now: float) -> list[Piece]:
        """End a stream that has nothing more to deliver."""
        held, self._held = self._held, b""
        piece = self.feed(held)
        if not (self._is_behind or self.is_searching or self.complaint or self._head):
            self._kept_up_until = now
        return [piece]

    def feed(self, data: bytes) -> Piece:
        """Take the next bytes of a reading, and return the part that is the job's output."""
        data, self._head = self._head + data, b""
        had_gap, known_end = self._has_gap, self.newest.end
        kept: list[bytes] = []
        at = 0
        while at < len(data):
            newline = data.find(b"\n", at)
            end = newline + 1 or len(data)
            if not self._is_in_line:
                stamp = _STAMP.match(data, at, end)
                if stamp is None and newline < 0 and end - at < _STAMP_BYTES:
                    self._head = data[at:]
                    break
                time_ns = _time_ns(stamp) if stamp else 0
                self._keeps_line = bool(time_ns) and self._take_line(time_ns)
                self.complaint = b"" if time_ns else data[at:end][:_COMPLAINT_BYTES]
                at = stamp.end() if stamp else at
            if self._keeps_line and self._position is not None:
                kept.append(data[at:end])
                self._position += end - at
            self._is_in_line, at = newline < 0, end
        output, position = b"".join(kept), self._position or 0
        if position > known_end:
            self.newest = self._mark._replace(end=position)
            self._has_open_line = not output.endswith(b"\n")
        start = position - len(output)
        return Piece(start, output, max(start, known_end) if self._has_gap > had_gap else None)

    def _take_line(self, time_ns: int) -> bool:
        """Return whether a line is at or after the mark."""
        if self._position is None:
            if self._mark.time_ns and time_ns > self._mark.time_ns:
                is_recent = time_ns / _SECOND_NS > self._begun_at  # else that stream had stalled
                self._has_gap, self._mark = not (self._is_seamless and is_recent), self.newest
            if time_ns < self._mark.time_ns:
                return False
            if not self._mark.time_ns:
                self._position, self.first_ns = 0, time_ns
            elif time_ns == self._mark.time_ns:
                self._position = self._mark.position
            else:
                self._position = self.after_gap if self._has_gap else self.newest.end
        if time_ns > self._mark.time_ns:
            self._mark = Mark(time_ns, self._position)
        return True


def _time_ns(stamp: re.Match[bytes]) -> int:
    seconds = _seconds(stamp[1] + stamp[3])
    return seconds and seconds * _SECOND_NS + int((stamp[2] or b"").ljust(9, b"0"))


@lru_cache(maxsize=256)
def _seconds(text: bytes) -> int:
    """Return a time in Unix seconds, or 0 if no log can have it."""
    try:
        seconds = int(datetime.fromisoformat(text.decode()).timestamp())
    except ValueError:
        return 0
    return seconds if 0 < seconds < 2**33 else 0
