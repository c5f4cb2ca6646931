"""Write one attempt's stdout and stderr to its chunk files.

Invariants
1. Each stream's bytes are written in order and unchanged, except for secrets. Secrets are masked
   first, so no buffer here ever holds one.
2. A record holds whole lines, or one piece of a line that is redrawn or exceeds `line_bytes`.
"""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from typing import Final

from actors.core.security.redact import Redactor
from actors.core.supervisor.log_record import PARTIAL, STDERR, STDOUT
from actors.limits import LOG_ATTEMPT_BYTES, LOG_LINE_BYTES
from actors.runners.job_supervisor.log_chunks import LogChunks
from actors.runners.job_supervisor.log_overlap import Overlap, overlaps_from

_REDRAWS_BYTES: Final = 16 * 1024


class LogWriter:
    """The log of one attempt. `masked` lists the secrets to hide in it."""

    def __init__(
        self,
        directory: str,
        *,
        log_bytes: int = 0,
        line_bytes: int = 0,
        masked: Collection[bytes] = (),
    ) -> None:
        self.chunks = LogChunks(directory, log_bytes or LOG_ATTEMPT_BYTES)
        self._line_bytes = min(line_bytes or LOG_LINE_BYTES, self.chunks.piece_bytes)
        self._open_lines: dict[int, bytes] = {}  # what came behind the last newline, by stream
        self._masked = masked
        self._redactors: dict[int, Redactor] = {}  # a silent job needs none
        self._overlaps: dict[int, Overlap] = {}

    def expect_repetition(self, seq: int) -> None:
        """Note that the output from a sequence number on will be fed a second time."""
        self._overlaps = overlaps_from(Path(self.chunks.directory), seq)

    def end_repetition(self) -> None:
        """Take all further output as new."""
        self._overlaps = {}

    @property
    def is_settled(self) -> bool:
        """Whether the chunks have exactly what was fed, so that a new writer could continue."""
        is_searching = any(redactor.is_searching for redactor in self._redactors.values())
        return not (self._open_lines or is_searching or any(self._overlaps.values()))

    def feed(self, stream: int, data: bytes, now_ms: int, flags: int = 0) -> None:
        """Add output of a stream; whole lines are on disk when this returns."""
        if self._masked and not self._redactors:
            self._redactors = {each: Redactor(self._masked) for each in (STDOUT, STDERR)}
        if self._redactors:
            data = self._redactors[stream].feed(data)
        self._feed(stream, data, now_ms, flags)

    def _feed(self, stream: int, data: bytes, now_ms: int, flags: int = 0) -> None:
        if overlap := self._overlaps.get(stream):
            data = overlap.new(data)
        if open_line := self._open_lines.pop(stream, b""):
            data = open_line + data
        if len(data) > self._line_bytes:
            self._feed_long(stream, data, now_ms, flags)
            return
        end = data.rfind(b"\n") + 1
        if end < len(data):
            self._open_lines[stream] = data[end:]
            data = data[:end]
        if data:
            self._append(stream, data, flags, now_ms)

    def _feed_long(self, stream: int, data: bytes, now_ms: int, flags: int) -> None:
        """Write data that exceeds `line_bytes`, and split the lines that are too long."""
        start = 0
        while start < len(data):
            newline = data.rfind(b"\n", start, start + self._line_bytes)
            if newline >= 0:
                end, partial = newline + 1, 0
            elif len(data) - start >= self._line_bytes:
                end, partial = start + self._line_bytes, PARTIAL
            else:
                self._open_lines[stream] = data[start:]
                return
            self._append(stream, data[start:end], flags | partial, now_ms)
            start = end

    def _append(self, stream: int, data: bytes, flags: int, now_ms: int) -> None:
        """Split a burst of redraws, because a full log can drop only whole records."""
        while len(data) > _REDRAWS_BYTES and data.find(b"\n", 0, _REDRAWS_BYTES + 1) < 0:
            if (cut := data.rfind(b"\r", 1, _REDRAWS_BYTES)) < 0:
                break
            self.chunks.append(stream, data[:cut], PARTIAL, now_ms)
            data = data[cut:]
        self.chunks.append(stream, data, flags, now_ms)

    def flush(self, now_ms: int) -> None:
        """Write the unfinished lines, so that a prompt without a newline becomes visible."""
        for stream, redactor in self._redactors.items():
            self._feed(stream, redactor.flush(), now_ms)
        self._write_open_lines(now_ms)

    def _write_open_lines(self, now_ms: int) -> None:
        for stream in sorted(self._open_lines):
            self.write_open_line(stream, now_ms)

    def write_open_line(self, stream: int, now_ms: int) -> None:
        """Write a stream's unfinished line, except for bytes that may be the start of a secret."""
        if data := self._open_lines.pop(stream, b""):
            self._append(stream, data, PARTIAL, now_ms)

    def has_open_line(self, stream: int) -> bool:
        """Return whether a stream has an unfinished line that is not on disk."""
        return stream in self._open_lines

    @property
    def holds_back(self) -> bool:
        """Whether a stream ends with bytes that may be the start of a secret."""
        return any(redactor.has_held for redactor in self._redactors.values())

    def note(self, text: str, now_ms: int, flags: int = 0) -> None:
        """Add a masked line from the job supervisor after the output so far."""
        self.flush(now_ms)
        self.chunks.note(text, now_ms, flags)

    def close(self, now_ms: int) -> None:
        """Write what is left, and close the log."""
        for stream, redactor in self._redactors.items():
            self._feed(stream, redactor.close(), now_ms)
        self._write_open_lines(now_ms)
        self.chunks.end(now_ms)
