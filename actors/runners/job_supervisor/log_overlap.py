"""Skip the output that a log already has, when that output is fed to the log a second time."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from actors.backends.spool.spool import chunks_behind
from actors.core.supervisor.log_record import SUPERVISOR, Torn, decode_record


class Overlap:
    """How much of one stream is still to be skipped.

    It counts lines rather than bytes, because a secret that arrives in other pieces may get a mask
    of another length.
    """

    def __init__(self) -> None:
        self._lines = 0
        self._bytes = 0  # after the last of those lines

    def __bool__(self) -> bool:
        return bool(self._lines or self._bytes)

    def add(self, data: bytes) -> None:
        """Count a piece that the log has."""
        lines = data.count(b"\n")
        self._lines += lines
        self._bytes = len(data) - data.rfind(b"\n") - 1 + (0 if lines else self._bytes)

    def new(self, data: bytes) -> bytes:
        """Return the part of the next piece that the log lacks."""
        lines = min(self._lines, data.count(b"\n"))
        self._lines -= lines
        if self._lines:
            return b""
        data = data.split(b"\n", lines)[-1]
        line, newline, _ = data.partition(b"\n")
        skipped = min(self._bytes, len(line))
        self._bytes = 0 if newline else self._bytes - skipped
        return data[skipped:]


def overlaps_from(directory: Path, seq: int) -> dict[int, Overlap]:
    """Return, by stream, what a log has from a sequence number on."""
    overlaps: dict[int, Overlap] = {}
    for path in chunks_behind(directory, seq):
        chunk, offset = path.read_bytes(), 0
        with suppress(Torn):  # also at the end of the chunk
            while True:
                record, offset = decode_record(chunk, offset)
                if record.seq >= seq and record.stream != SUPERVISOR:
                    overlaps.setdefault(record.stream, Overlap()).add(record.data)
    return overlaps
