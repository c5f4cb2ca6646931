"""Decode the log that a sidecar keeps in its Pod's volume. This module does no I/O.

The sidecar's command `log` prints lines of these kinds:

    data POSITION SIZE    followed by that many bytes of the log
    open                  the job has written nothing more so far
    ended                 the log is complete
"""

from __future__ import annotations

import re
from typing import Final

from actors.runners.job_supervisor.pools.errors import RejectedError
from actors.runners.job_supervisor.pools.kubernetes.log_reader import HELD_BYTES, Sink

_HEADER: Final = re.compile(rb"(?:data (\d{1,16}) (\d{1,16})|open|ended)\n")
_HEADER_BYTES: Final = 40
_DROPPED: Final = "the Pod dropped them before JobD could read them (KUBERNETES_LOG_BYTES)"


class VolumeLog:
    """Passes the log on from a position. A gap takes the lines that it cuts with it."""

    def __init__(self, sink: Sink, position: int) -> None:
        self.position = position  # the sink has the log up to here
        self.has_ended = False
        self._sink = sink
        self.begin()

    def begin(self) -> None:
        """Begin another reading, at `position`."""
        self.has_caught_up = False  # the reading so far ends with `open` or `ended`
        self._head = b""  # of an incomplete header
        self._due = 0  # bytes until the next header
        self._held, self._held_at = b"", self.position

    def feed(self, data: bytes) -> None:
        """Take the next bytes of a reading. Raises RejectedError."""
        data, self._head = self._head + data, b""
        while data:
            self.has_caught_up = False
            if self._due:
                piece, data = data[: self._due], data[self._due :]
                self._due -= len(piece)
                self._held += piece
                self._pass_on(whole_lines=len(self._held.rpartition(b"\n")[2]) < HELD_BYTES)
            elif header := _HEADER.match(data):
                data = data[header.end() :]
                self._take_header(header)
            elif len(data) < _HEADER_BYTES:
                data, self._head = b"", data
            else:
                raise RejectedError(502, "the sidecar's log can't be decoded")

    def skip_to(self, position: int, cause: str) -> None:
        """Report that the log is missing up to a position."""
        if (missing := position - self.position) > 0:
            self._sink.skipped(position, f"{missing} bytes are missing here: {cause}")
            self.position = position

    def _take_header(self, header: re.Match[bytes]) -> None:
        if header[1] is None:
            self._pass_on(whole_lines=False)
            self.has_caught_up, self.has_ended = True, header[0] == b"ended\n"
            return
        position, self._due = int(header[1]), int(header[2])
        if position != self._held_at + len(self._held):
            self._held, self._held_at = b"", position

    def _pass_on(self, *, whole_lines: bool) -> None:
        end = self._held.rfind(b"\n") + 1 if whole_lines else len(self._held)
        if not end:
            return
        start = 0
        if self._held_at > self.position:
            start = self._held.find(b"\n") + 1 or end
            self.skip_to(self._held_at + start, _DROPPED)
        self._sink.wrote(self._held_at + start, self._held[start:end])
        self.position = self._held_at = self._held_at + end
        self._held = self._held[end:]
