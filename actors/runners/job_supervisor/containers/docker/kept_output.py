"""Read a container's output from the engine's log, skipping the lines that the spool already has.

The engine keeps the newest lines with timestamps. The spool has the lines that were read before the
reader died. The overlap is found by counting each stream's lines and comparing the last ones, since
an engine that was killed may lack lines that the spool has. If either side has dropped lines, the
timestamps decide, and a few lines may be missing or duplicated.

Docker keeps at least the newest 64 MiB, but nothing for jobs with secrets.
"""

from __future__ import annotations

import codecs
import re
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from docker.api.client import APIClient

from actors.backends.spool.spool import chunks_of
from actors.core.supervisor.log_record import (
    STDERR,
    STDOUT,
    TRUNCATED,
    LogRecord,
    Torn,
    decode_record,
)

_COMPARED_BYTES: Final = 2**20  # more than an engine holds back between two of its readers
_HEADER_BYTES: Final = 8  # before a piece: its stream, three zeros, its length
_TIME_CHARS: Final = len("2006-01-02T15:04:05.000000000Z")


def pieces(stream: Any) -> Iterator[tuple[int, bytes]]:
    """Yield the output that an engine sends, as (stream, bytes)."""
    while len(header := stream.read(_HEADER_BYTES)) == _HEADER_BYTES:
        yield header[0], stream.read(int.from_bytes(header[4:], "big"))


class Reader:
    """One stream: what the spool has of it, and up to where it was read."""

    def __init__(self) -> None:
        self._lines = 0  # that the spool has before `tail`
        self._tail = b""
        self._found = 0  # bytes of the tail
        self._is_placed = False
        self._shown = 0  # bytes of the next piece that the spool has: of a line without its end
        self._time = ""  # of the last piece that was passed
        self._same = 0  # pieces of that time: those of a long line have one
        self._skip = 0

    def spooled(self, data: bytes) -> None:
        """Add what the spool has."""
        self._tail += data
        if len(self._tail) > 2 * _COMPARED_BYTES:
            end = self._tail.find(b"\n", len(self._tail) - _COMPARED_BYTES) + 1
            self._lines += self._tail.count(b"\n", 0, end)
            self._tail = self._tail[end:]

    def place(self, time: str, data: bytes) -> None:
        """Pass the next piece that the engine has, if the spool has it, too."""
        if self._is_placed:
            return
        if self._lines:
            self._lines -= data.endswith(b"\n")
        elif data and self._tail.startswith(data, self._found):
            self._found += len(data)
        else:
            rest = self._tail[self._found :]
            self._shown = len(rest) if data.startswith(rest) else 0
            self._is_placed = True
            return
        self._pass(time)

    def is_lost(self) -> bool:
        """Return whether nothing of the spool's last lines was where it should be."""
        return bool(self._lines or (self._tail and not self._found and not self._shown))

    def go_to(self, time: str) -> None:
        """Read on from a time."""
        self._time, self._same, self._shown = time, 0, 0

    def begin(self) -> str:
        """Begin to read again; return the time from which on pieces are needed."""
        self._skip = self._same
        return self._time

    def new(self, time: str, data: bytes) -> bytes:
        """Pass the next piece; return what is new of it."""
        if time < self._time:
            return b""
        if time == self._time and self._skip:
            self._skip -= 1
            return b""
        self._pass(time)
        shown, self._shown = self._shown, 0
        return data[shown:]

    def _pass(self, time: str) -> None:
        self._same = self._same + 1 if time == self._time else 1
        self._time = time

    def end_of_spool(self) -> None:
        """Compare from now on: the engine has a U+FFFD for each byte that is not UTF-8."""
        self._tail = self._tail.decode(errors="jobd.each").encode()


class KeptOutput:
    """The kept output of one container. `spool` is the directory of its attempt."""

    def __init__(self, client: APIClient, container: str, spool: Path, *, is_text: bool) -> None:
        """Find where the spool ends. Raises one of ERRORS.

        `is_text`: the engine has replaced the bytes that aren't UTF-8.
        """
        self.is_whole = True  # False: lines may be missing, or there twice
        self._container = container
        self._readers = {STDOUT: Reader(), STDERR: Reader()}
        spool_end_ms = 0
        for record in _records(spool):
            spool_end_ms = record.time_ms
            self.is_whole &= not record.flags & TRUNCATED
            if record.stream in self._readers:
                self._readers[record.stream].spooled(record.data)
        for reader in self._readers.values() if is_text else ():
            reader.end_of_spool()
        for stream, time, data in self._ask(client) if self.is_whole else ():
            self._readers[stream].place(time, data)
        for reader in self._readers.values():
            if not self.is_whole or reader.is_lost():
                self.is_whole = False
                reader.go_to(_text_of(spool_end_ms))

    def read(self, client: APIClient, *, follow: bool) -> Iterator[tuple[int, bytes]]:
        """Yield what is new, as (stream, bytes); with `follow` also what comes, until it ends.

        What was followed may lack the last piece, so read once more then. Raises one of ERRORS.
        """
        since = min(reader.begin() for reader in self._readers.values())
        for stream, time, data in self._ask(client, since, follow=follow):
            if new := self._readers[stream].new(time, data):
                yield stream, new

    def _ask(
        self, client: APIClient, since: str = "", *, follow: bool = False
    ) -> Iterator[tuple[int, str, bytes]]:
        """Yield (stream, time, line or a part of it). The package has no way to the streams."""
        wanted: dict[str, Any] = {"stdout": 1, "stderr": 1, "timestamps": 1, "follow": int(follow)}
        if since:
            wanted["since"] = int(datetime.fromisoformat(f"{since[:19]}Z").timestamp())
        url = client._url("/containers/{0}/logs", self._container)
        with client._get(url, params=wanted, stream=True, timeout=None) as answer:
            client._raise_for_status(answer)
            for stream, piece in pieces(answer.raw):
                time, _, data = piece.partition(b" ")
                yield stream, in_utc(time.decode()), data


def in_utc(time: str) -> str:
    """Return a time in Docker's form, which sorts as text. Podman has zones and fewer digits."""
    if len(time) == _TIME_CHARS and time.endswith("Z"):
        return time
    fraction = "".join(re.findall(r"\.(\d+)", time))
    return f"{datetime.fromisoformat(time).astimezone(UTC):%Y-%m-%dT%H:%M:%S}.{fraction:0<9}Z"


def _records(spool: Path) -> Iterator[LogRecord]:
    for _, path in chunks_of(spool):
        chunk, offset = path.read_bytes(), 0
        while offset < len(chunk):
            try:
                record, offset = decode_record(chunk, offset)
            except Torn as torn:
                if torn.next_offset is None:
                    break
                offset = torn.next_offset
            else:
                yield record


def _text_of(time_ms: int) -> str:
    """Return a time as the engine writes it."""
    return datetime.fromtimestamp(time_ms / 1000, UTC).strftime("%Y-%m-%dT%H:%M:%S.%f000Z")


def _each(error: UnicodeError) -> tuple[str, int]:
    assert isinstance(error, UnicodeDecodeError), "it is for decoding only"
    return "\ufffd" * (error.end - error.start), error.end


codecs.register_error("jobd.each", _each)
