"""Give the bytes of a container's log their positions, however often the log is read again.

Kubernetes serves a log from a point in time, with a timestamp before each line. Timestamps can be
equal or out of order, because stdout and stderr are stamped separately. A *mark* is therefore a
line that is later than all lines before it. A reading that begins earlier reaches that line before
any later line, unless the kubelet has rotated the line away.
"""

from __future__ import annotations

import re
from datetime import UTC, datetime
from functools import lru_cache
from typing import Final, NamedTuple

_STAMP: Final = re.compile(rb"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d) ")
_STAMP_BYTES: Final = len("2006-01-02T15:04:05.000000000+07:00 ")
_SECOND_NS: Final = 10**9
_COMPLAINT_BYTES: Final = 300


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
        self.begin()

    def begin(self) -> str:
        """Begin another reading. Return the time from which it needs lines, or an empty text."""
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
        """Whether this reading hasn't reached a line that an earlier reading had."""
        return self._position is None and bool(self._mark.time_ns)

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
        return Piece(position - len(output), output, known_end if self._has_gap > had_gap else None)

    def _take_line(self, time_ns: int) -> bool:
        """Return whether a line is at or after the mark."""
        if self._position is None:
            if self._mark.time_ns and time_ns > self._mark.time_ns:
                self._has_gap, self._mark = True, self.newest
            if time_ns < self._mark.time_ns:
                return False
            if not self._mark.time_ns:
                self._position, self.first_ns = 0, time_ns
            else:
                is_mark = time_ns == self._mark.time_ns
                self._position = self._mark.position if is_mark else self.newest.end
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
