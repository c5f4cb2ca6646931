"""The append-only journal of the attempts that a job supervisor holds.

    .journal.<n>    JSON lines: an attempt's current state, or only its key once it is forgotten

The files of any seat but the first are named `.journal.seat<s>.<n>`.

Invariants
1. An attempt's last line is the valid one. A failed write is therefore made up for by the next
   change, and a torn line affects no other line.
2. When a file is full, a new file starts with all held attempts. Only then is the old file removed,
   so reading the files in order always gives the current state.

Nothing is fsynced: the journal must survive a process crash, but not a machine crash.

All attempts share the journal. Small files for each attempt would be slower, because ext4 flushes a
truncated file as soon as it is closed.
"""

from __future__ import annotations

import errno
import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from actors.backends.spool.endpoint import seat_in, seat_suffix
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.model.notice import Notice

FILE_BYTES: Final = 256 * 1024  # or twice what is held, if that is more
_PREFIX: Final = ".journal"
_CLOSED: Final = -1


class Spawned(msgspec.Struct, frozen=True):
    """An attempt's process, its cgroup if it has one, and the job supervisor's pid."""

    pid: int
    start_ticks: int
    group: str | None
    supervisor: int = 0  # not known of the first release's


class Entry(msgspec.Struct, array_like=True):
    """A held attempt. `boot_id` is the boot in which it was registered, or empty if unknown."""

    attempt: str
    fence: int = 0
    boot_id: str = ""
    spawned: Spawned | None = None
    exit: ExitRecord | None = None
    notices: tuple[Notice, ...] = ()  # so far, for an instance that continues the attempt


_ENCODER: Final = msgspec.json.Encoder()
_DECODER: Final = msgspec.json.Decoder(Entry | str)
_ENTRY_DECODER: Final = msgspec.json.Decoder(Entry)


def write_whole(fd: int, data: bytes) -> None:
    """Write to a regular file. A partial write means a full disk, and raises OSError."""
    if os.write(fd, data) != len(data):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


def _name(seat: int, number: int) -> str:
    return f"{_PREFIX}{seat_suffix(seat)}.{number}"


def _files(directory: Path) -> list[tuple[int, int]]:
    """Return the seat and the number of each journal file, in order."""
    names = [(path.name, path.suffix[1:]) for path in directory.glob(f"{_PREFIX}.*")]
    return sorted((seat_in(name), int(number)) for name, number in names if number.isdecimal())


def _numbers(directory: Path, seat: int) -> list[int]:
    return [number for its_seat, number in _files(directory) if its_seat == seat]


def find_entry(directory: Path, attempt: str) -> tuple[int, Entry] | None:
    """Return an attempt's seat and entry. This is safe while its supervisor is writing."""
    begin = b"\n[" + _ENCODER.encode(attempt)
    for seat, number in reversed(_files(directory)):
        try:
            data = (directory / _name(seat, number)).read_bytes()
        except FileNotFoundError:  # the next file, which is there now, began with all that it held
            return find_entry(directory, attempt)
        start = data.rfind(begin)
        if start >= 0:
            with suppress(msgspec.DecodeError):  # torn
                return seat, _ENTRY_DECODER.decode(data[start:].split(b"\n", 2)[1])
    return None


class Journal:
    """The held attempts. A change is on disk once `write` has returned."""

    def __init__(self, directory: Path, seat: int = 0) -> None:
        """Read an earlier instance's journal. The first `write` starts a new file."""
        self.held: dict[str, Entry] = {}
        self.directory = directory
        self._seat = seat
        self._files = _numbers(directory, seat)
        for number in self._files:
            self._read(number)
        self._changed = dict.fromkeys(self.held, True)  # attempts; whether a file has them
        self._fd = _CLOSED
        self._size = 0
        self._full_at = FILE_BYTES

    def _path(self, number: int) -> Path:
        return self.directory / _name(self._seat, number)

    def _read(self, number: int) -> None:
        for line in self._path(number).read_bytes().splitlines():
            try:
                entry = _DECODER.decode(line)
            except msgspec.DecodeError:
                continue
            if isinstance(entry, Entry):
                self.held[entry.attempt] = entry
            else:
                self.held.pop(entry, None)

    def change(self, entry: Entry) -> None:
        """Record the current state of an attempt."""
        self._changed.setdefault(entry.attempt, entry.attempt in self.held)
        self.held[entry.attempt] = entry

    def forget(self, attempt: str) -> None:
        """Remove an attempt from the journal."""
        if self.held.pop(attempt, None) is None:
            return
        if self._changed.setdefault(attempt, True) is False:
            del self._changed[attempt]  # no file has it, as none had room

    def write(self) -> None:
        """Write all changes at once. After an OSError, the next call writes them."""
        if not self._changed:
            return
        if self._fd == _CLOSED or self._size >= self._full_at:
            self._begin_file()
        if self._changed:
            self._size += self._append(self._fd, self._changed)
            self._changed.clear()

    def _begin_file(self) -> None:
        """Start a new file. If the disk has no room for it, continue in the current file."""
        number = self._files[-1] + 1 if self._files else 1
        path = self._path(number)
        try:
            fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
            try:
                size = self._append(fd, self._changed | dict.fromkeys(self.held, True))
            except OSError:
                os.close(fd)
                path.unlink()  # else it would count before what the old one gets
                raise
        except OSError:
            if self._fd == _CLOSED:
                raise
            self._full_at = self._size + FILE_BYTES
            return
        if self._fd != _CLOSED:
            os.close(self._fd)
        self._fd, self._size, self._full_at = fd, size, max(FILE_BYTES, 2 * size)
        self._changed.clear()
        old_files, self._files = self._files, [number]
        for old in old_files:
            self._path(old).unlink(missing_ok=True)

    def _append(self, fd: int, attempts: Iterable[str]) -> int:
        """Write the current entries of these attempts, and return the number of bytes."""
        held = self.held.get
        lines = [_ENCODER.encode(held(attempt, attempt)) for attempt in attempts]
        data = b"\n" + b"\n".join(lines)  # the newline comes first: a torn line may be there
        write_whole(fd, data)
        return len(data)
