"""The journal that all partitions of a node share: two alternating files and a head file.

    head     twice, at 0 and 4096:  [magic 8][format u32][generation u64]
                                    [salt 8][end u64][salt before 8][end before u64][crc32c u32]
    entry    [frame][frame][commit][commit][bytes of its extents]
    frame    [salt 8][commit bytes u32][extent bytes u32][their crc32c u32 u32][crc32c u32]

A generation is one use of a file, and starts with a snapshot of the catalog. Its random salt
distinguishes its entries from those of earlier generations, and from a producer's imitations.

- An entry is durable after one fdatasync. Only then does the head's `end` advance, which needs no
  sync. A bad entry below `end` is damage, and a bad entry above it is a torn write.
- A generation begins when the head names it, which happens after its snapshot is durable.
- The head also names the previous generation until all its extents are durable in the segments.
  Only then is that generation's file reused.
- Space is allocated in both files before an entry is written.
"""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final, NamedTuple

import google_crc32c
import msgspec

from actors.backends.disks.disk import Disk, DiskFile
from actors.backends.topic_log.catalog import Commit
from actors.backends.topic_log.crc import CRC_BYTES, checked, with_crc
from actors.errors import Corrupt, DataDirectory

HEAD: Final = "journal.head"
_FILES: Final = ("journal.0", "journal.1")
_MAGIC: Final = b"JOBDTOPJ"
FORMAT: Final = 1
_HEAD: Final = struct.Struct(">8sIQ8sQ8sQ")
_HEAD_AT: Final = (0, 4096)
_FRAME: Final = struct.Struct(">8sIIII")
_FRAMES_BYTES: Final = 2 * (_FRAME.size + CRC_BYTES)
_DECODER: Final = msgspec.msgpack.Decoder(Commit)


class _Head(NamedTuple):
    generation: int = 0
    salt: bytes = bytes(8)
    end: int = 0
    salt_before: bytes = bytes(8)
    end_before: int = 0  # 0: the generation before is not needed


class Entry(NamedTuple):
    """An entry without its frames, which depend on the generation."""

    commit: bytes
    extents: bytes

    @property
    def size(self) -> int:
        """What it takes in the journal."""
        return _FRAMES_BYTES + 2 * len(self.commit) + len(self.extents)


class Replayed(NamedTuple):
    """A commit, and the byte of a journal file at which its extents are."""

    commit: Commit
    file: DiskFile
    at: int


def encode_entry(commit: Commit, extents: Sequence[bytes] = ()) -> Entry:
    """Return the entry of a commit and of the bytes of its extents."""
    return Entry(msgspec.msgpack.encode(commit), b"".join(extents))


@contextmanager
def fatal(what: str) -> Iterator[None]:
    """Drop an OSError's number, so that even a full disk is fatal: the file's state is unknown."""
    try:
        yield
    except OSError as error:
        raise OSError(None, f"{what}: {error.strerror}") from error


class Journal:
    """Used by one thread at a time. Every method raises OSError."""

    def __init__(self, directory: Path, disk: Disk) -> None:
        self._directory = directory
        self._disk = disk
        self._files: list[DiskFile] = []  # the two that take turns, then the head's
        self._head = _Head()
        self._room = 0  # of each of the two files
        self._snapshot_end = 0

    @property
    def exists(self) -> bool:
        """Whether it was created or replayed."""
        return self._head.generation > 0

    @property
    def used_bytes(self) -> int:
        """The size of the entries since the snapshot."""
        return self._head.end - self._snapshot_end

    @property
    def _active(self) -> DiskFile:
        return self._files[self._head.generation % 2]

    def create(self, snapshot: Entry) -> None:
        """Make the files. The head gets its name last, so there is a whole journal or none."""
        self.close()
        new = self._directory / f"{HEAD}.new"
        for path in (*[self._directory / name for name in _FILES], new):
            self._files.append(self._disk.begin(path))
        self._room = 0
        self.reserve(snapshot.size)
        self._files[2].allocate(2 * _HEAD_AT[1])
        self.turn(snapshot)
        with fatal("can't create the journal"):
            self._disk.sync_dir(self._directory)
            self._disk.rename(new, self._directory / HEAD)
            self._disk.sync_dir(self._directory.parent)

    def close(self) -> None:
        """Release the files."""
        while self._files:
            self._files.pop().close()
        self._head = _Head()

    # -- writing

    def has_room(self, size: int) -> bool:
        """Return whether this many bytes can be appended without growing."""
        return self._head.end + size <= self._room

    def reserve(self, size: int) -> None:
        """Grow both files, so that this many bytes can be appended."""
        for file in self._files[:2]:
            file.allocate(self._head.end + size)
        self._room = max(self._room, self._head.end + size)

    def append(self, entry: Entry) -> None:
        """Make an entry durable."""
        head = self._head
        _write(self._active, head.end, head.salt, entry)
        self._write_head(head._replace(end=head.end + entry.size), sync=False)

    def turn(self, snapshot: Entry) -> None:
        """Begin a generation in the other file, once the segments have that file's extents."""
        self.release()
        old, salt = self._head, os.urandom(8)
        _write(self._files[(old.generation + 1) % 2], 0, salt, snapshot)
        self._write_head(_Head(old.generation + 1, salt, snapshot.size, old.salt, old.end))
        self._snapshot_end = snapshot.size

    def release(self) -> None:
        """Give up the generation before: the segments have its extents durably."""
        if self._head.end_before:
            self._write_head(self._head._replace(end_before=0))

    def _write_head(self, head: _Head, *, sync: bool = True) -> None:
        once = with_crc(_HEAD.pack(_MAGIC, FORMAT, *head))
        with fatal("the head of the journal"):
            self._files[2].write_at(0, once.ljust(_HEAD_AT[1], b"\0") + once)
            if sync:
                self._files[2].sync()
        self._head = head

    # -- recovery

    def replay(self) -> tuple[list[Replayed], list[Replayed]]:
        """Return the entries of the generation before, if it is needed, and of the present one.

        They are durable by then. Raises Corrupt, DataDirectory (a newer format).
        """
        try:
            for name in (*_FILES, HEAD):
                self._files.append(self._disk.open(self._directory / name))
        except FileNotFoundError as error:
            raise Corrupt(f"{error.filename} is missing") from None
        self._head = head = self._read_head()
        self._room = min(file.size() for file in self._files[:2])
        other = self._files[(head.generation + 1) % 2]
        before = [each for each, _ in _entries(other, head.salt_before, head.end_before)]
        present = list(_entries(self._active, head.salt, head.end))
        end = head.end
        while whole := _read_whole(self._active, end, head.salt):
            present.append(whole)
            # After a kill or a failed fsync it may be only in the page cache, even as clean pages.
            self._active.write_at(end, self._active.read_at(end, whole[1] - end))
            end = whole[1]
        with fatal("fdatasync"):
            self._active.sync()
            self._disk.sync_dir(self._directory)
            self._disk.sync_dir(self._directory.parent)
        self._write_head(head._replace(end=end))
        self._snapshot_end = present[0][1]
        return before, [each for each, _ in present]

    def _read_head(self) -> _Head:
        heads = []
        for at in _HEAD_AT:
            if data := checked(self._files[2].read_at(at, _HEAD.size + CRC_BYTES), _HEAD.size):
                _, form, *fields = _HEAD.unpack(data)
                if form > FORMAT:
                    raise DataDirectory(
                        f"{self._directory} has format {form}, this JobD reads format {FORMAT}",
                        remedy="start the JobD version that wrote it, or a newer one",
                    )
                heads.append(_Head(*fields))
        if not heads:
            raise Corrupt(f"both copies of {HEAD} fail their CRC")
        return max(heads, key=lambda head: (head.generation, head.end, -head.end_before))


def _write(file: DiskFile, at: int, salt: bytes, entry: Entry) -> None:
    sizes, crcs = map(len, entry), map(google_crc32c.value, entry)
    frame = with_crc(_FRAME.pack(salt, *sizes, *crcs))
    file.write_at(at, b"".join((frame, frame, entry.commit, entry.commit, entry.extents)))
    with fatal("fdatasync"):
        file.sync()


def _entries(file: DiskFile, salt: bytes, end: int) -> Iterator[tuple[Replayed, int]]:
    """Yield the entries that were durable, each with its end. One good copy of a part is enough."""
    at = 0
    while at < end:
        frames = _frames(file, at, salt)
        commits = _commits(file, at, frames[0]) if frames else []
        if not commits:
            raise Corrupt(f"both copies of the journal's entry at byte {at} fail their CRC")
        found = _replayed(file, at, frames[0], commits[0])
        yield found
        at = found[1]


def _read_whole(file: DiskFile, at: int, salt: bytes) -> tuple[Replayed, int] | None:
    """Return an entry and its end, if every byte of it was written."""
    frames = _frames(file, at, salt)
    if len(frames) < 2 or len(commits := _commits(file, at, frames[0])) < 2:
        return None
    found, end = _replayed(file, at, frames[0], commits[0])
    is_whole = google_crc32c.value(file.read_at(found.at, end - found.at)) == frames[0].extents_crc
    return (found, end) if is_whole else None


class _Frame(NamedTuple):
    salt: bytes
    commit_bytes: int
    extents_bytes: int
    commit_crc: int
    extents_crc: int


def _frames(file: DiskFile, at: int, salt: bytes) -> list[_Frame]:
    opened = [checked(half, _FRAME.size) for half in _halves(file, at, _FRAMES_BYTES // 2)]
    return [_Frame(*_FRAME.unpack(data)) for data in opened if data.startswith(salt)]


def _commits(file: DiskFile, at: int, frame: _Frame) -> list[bytes]:
    halves = _halves(file, at + _FRAMES_BYTES, frame.commit_bytes)
    return [half for half in halves if google_crc32c.value(half) == frame.commit_crc]


def _halves(file: DiskFile, at: int, size: int) -> tuple[bytes, bytes]:
    data = file.read_at(at, 2 * size)
    return data[:size], data[size:]


def _replayed(file: DiskFile, at: int, frame: _Frame, commit: bytes) -> tuple[Replayed, int]:
    extents_at = at + _FRAMES_BYTES + 2 * frame.commit_bytes
    return Replayed(_DECODER.decode(commit), file, extents_at), extents_at + frame.extents_bytes
