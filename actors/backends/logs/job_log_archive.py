"""The job log archive: shared segments for small logs, files for large logs, and an index.

`actors/backends/logs/job_logs.py` describes the layout and its invariants.
"""

from __future__ import annotations

import os
import shutil
import sqlite3
import struct
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

import google_crc32c
import msgspec

from actors.backends.disks.file_copy import copy_segments, link
from actors.backends.spool.spool import (
    chunk_name,
    chunks_behind,
    chunks_of,
    directory_name,
)
from actors.core.disk.ports import StoredLog

VERSION: Final = 1
_SEGMENT_BYTES: Final = 16 * 1024 * 1024
_SEGMENT_MS: Final = 86_400_000  # a segment is kept until its newest log is too old
_ENTRY: Final = struct.Struct("<III")  # body length, crc32c of header and body, header length
_MAX_HEADER: Final = 4096
_HEADER_FILE: Final = "header"  # of a large log
SUMMARY_FILE: Final = "summary"
_SCHEMA: Final = """
CREATE TABLE IF NOT EXISTS log (
    attempt TEXT PRIMARY KEY, job TEXT NOT NULL, ended_ms INTEGER NOT NULL,
    first_seq INTEGER NOT NULL, next_seq INTEGER NOT NULL,
    segment INTEGER, offset INTEGER, bytes INTEGER NOT NULL
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS log_job ON log (job);
CREATE INDEX IF NOT EXISTS log_segment ON log (segment);
"""


class Archived(NamedTuple):
    """One archived log; `segment` None: files of its own."""

    attempt: str
    ended_ms: int
    first_seq: int
    next_seq: int
    segment: int | None = None
    offset: int = 0  # of its entry in the segment
    bytes: int = 0  # of the entry, or of the files


class Part(NamedTuple):
    """A numbered range of a file, up to the offset `end` or to the end of the file."""

    number: int
    path: Path
    start: int = 0
    end: int = sys.maxsize

    def read(self, offset: int, most_bytes: int) -> bytes:
        """Return bytes from an offset in the range on."""
        with self.path.open("rb") as file:
            file.seek(self.start + offset)
            return file.read(max(0, min(most_bytes, self.end - self.start - offset)))


class _Header(msgspec.Struct, frozen=True, array_like=True):
    """What an archived log says of itself."""

    version: int
    attempt: str
    ended_ms: int
    first_seq: int
    next_seq: int


class Archive:
    """The archive of one data directory. Not for several threads."""

    def __init__(self, root: Path) -> None:
        self._packed = root / "packed"
        self._large = root / "large"
        for directory in (self._packed, self._large):
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._index_path = root / "index.sqlite"
        self._index = self._open_index()
        segments = self._segments()
        if segments:  # what was packed just before a crash may not be in the index
            number, path = segments[-1]
            for log in _entries(number, path.read_bytes()):
                if self.find(log.attempt) is None:
                    self._enter(log)
        self._segment = segments[-1][0] + 1 if segments else 0  # never behind a torn tail
        self._fd, self._size = self._open_segment(self._segment), 0
        self._begun_ms = 0  # when the first log of the current segment ended

    def close(self) -> None:
        """Release the files."""
        os.close(self._fd)
        self._index.close()

    def find(self, attempt: str) -> Archived | None:
        """Return where an attempt's log is."""
        row = self._index.execute(
            "SELECT attempt, ended_ms, first_seq, next_seq, segment, offset, bytes FROM log"
            " WHERE attempt = ?",
            (attempt,),
        ).fetchone()
        return None if row is None else Archived(*row)

    def since(self, since_ms: int) -> list[str]:
        """Return the attempts that ended at or after a time."""
        rows = self._index.execute("SELECT attempt FROM log WHERE ended_ms >= ?", (since_ms,))
        return [attempt for (attempt,) in rows]

    def chunks(self, log: Archived, from_seq: int) -> Iterator[bytes]:
        """Yield an archived log's chunks that reach beyond `from_seq`.

        What can't be read is left out.
        """
        if log.segment is None:
            for path in chunks_behind(self._large / directory_name(log.attempt), from_seq):
                yield path.read_bytes()
            return
        try:
            with self._segment_path(log.segment).open("rb") as segment:
                segment.seek(log.offset)
                entry = segment.read(log.bytes)
        except FileNotFoundError:
            return
        _, _, header_size = _ENTRY.unpack_from(entry)
        yield entry[_ENTRY.size + header_size :]

    def parts(self, log: Archived) -> list[Part]:
        """Return where an archived log's chunks are, numbered by their first sequence numbers."""
        if log.segment is None:
            return [Part(*chunk) for chunk in chunks_of(self._large / directory_name(log.attempt))]
        start = log.offset + _ENTRY.size + len(_header(log))
        return [Part(log.first_seq, self._segment_path(log.segment), start, log.offset + log.bytes)]

    def directory(self, log: Archived) -> Path | None:
        """Return the directory of a large log, or None for a packed log."""
        return self._large / directory_name(log.attempt) if log.segment is None else None

    def summary(self, attempt: str) -> bytes:
        """Return the stored summary of a large log, or b"" if there is none."""
        try:
            return (self._large / directory_name(attempt) / SUMMARY_FILE).read_bytes()
        except OSError:
            return b""

    def moved_to(self, attempt: str) -> Path:
        """Return where a log's files are, if a crash or a full disk has interrupted their move."""
        return self._large / directory_name(attempt)

    def pack(self, log: Archived, body: bytes) -> None:
        """Append a small log to the current segment."""
        header = _header(log)
        is_old = self._size > 0 and log.ended_ms - self._begun_ms >= _SEGMENT_MS
        if is_old or self._size >= _SEGMENT_BYTES:
            self._next_segment()
        if not self._size:
            self._begun_ms = log.ended_ms
        start = self._size
        checked = header + body
        entry = _ENTRY.pack(len(body), google_crc32c.value(checked), len(header)) + checked
        self._size += os.write(self._fd, entry)
        if self._size != start + len(entry):
            os.ftruncate(self._fd, start)
            self._size = start
            raise OSError("only part of a log could be written")
        self._enter(log._replace(segment=self._segment, offset=start, bytes=len(entry)))

    def move(self, log: Archived, chunks: list[tuple[int, Path]], summary: bytes = b"") -> None:
        """Take over a large log's chunk files; a part may have come before a crash."""
        directory = self._large / directory_name(log.attempt)
        directory.mkdir(mode=0o700, exist_ok=True)
        if summary:
            (directory / SUMMARY_FILE).write_bytes(summary)
        for seq, path in chunks:
            path.rename(directory / chunk_name(seq))
        if not chunks_of(directory):  # a silent job has only a summary
            (directory / chunk_name(0)).touch(0o600)
        log = log._replace(first_seq=chunks_of(directory)[0][0], bytes=_size(directory))
        (directory / _HEADER_FILE).write_bytes(_header(log))  # last: it says that all is here
        self._enter(log)

    def recount(self, log: Archived) -> None:
        """Count a large log's new summary toward the size of the archive."""
        self._enter(log._replace(bytes=_size(self._large / directory_name(log.attempt))))

    def delete(self, job_id: str) -> None:
        """Remove a job's logs: files go, packed bytes are overwritten."""
        rows = self._index.execute(
            "SELECT attempt, segment, offset, bytes FROM log WHERE job = ?", (job_id,)
        ).fetchall()
        for attempt, segment, offset, size in rows:
            if segment is None:
                shutil.rmtree(self._large / directory_name(attempt), ignore_errors=True)
                continue
            with self._segment_path(segment).open("r+b") as file:
                file.seek(offset)
                body, _, header = _ENTRY.unpack(file.read(_ENTRY.size))
                file.seek(offset)  # the lengths stay, so that what follows is found
                file.write(_ENTRY.pack(body, 0, header) + bytes(size - _ENTRY.size))
        self._index.execute("DELETE FROM log WHERE job = ?", (job_id,))

    def stored(self, segment: str = "") -> list[StoredLog]:
        """Return the large logs and the segments, or else the logs in one segment."""
        rows = self._index.execute(
            "SELECT attempt, ended_ms, bytes FROM log WHERE segment IS ?",
            (int(segment) if segment else None,),
        )
        logs = [StoredLog(*row) for row in rows]
        for number, path in () if segment else self._segments():
            (ended_ms,) = self._index.execute(
                "SELECT max(ended_ms) FROM log WHERE segment = ?", (number,)
            ).fetchone()
            if number != self._segment or ended_ms is not None:
                logs.append(StoredLog(str(number), ended_ms or 0, path.stat().st_size))
        return logs

    def drop(self, log: StoredLog, spared: Iterable[str] = ()) -> int:
        """Remove a large log or a segment, whose `spared` logs first get files of their own."""
        if not log.is_segment:
            shutil.rmtree(self._large / directory_name(log.key), ignore_errors=True)
            return self._index.execute("DELETE FROM log WHERE attempt = ?", (log.key,)).rowcount
        if (number := int(log.key)) == self._segment:
            if self._size != log.size_bytes:
                return 0  # the caller hasn't seen its newest logs
            self._next_segment()
        for packed in filter(None, map(self.find, spared)):
            directory = self._large / directory_name(packed.attempt)
            directory.mkdir(mode=0o700, exist_ok=True)
            (directory / chunk_name(packed.first_seq)).write_bytes(b"".join(self.chunks(packed, 0)))
            self.move(packed._replace(segment=None, offset=0), [])
        self._segment_path(number).unlink(missing_ok=True)
        return self._index.execute("DELETE FROM log WHERE segment = ?", (number,)).rowcount

    # -- segments and index

    def _segment_path(self, number: int) -> Path:
        return self._packed / f"{number:08d}.seg"

    def _segments(self) -> list[tuple[int, Path]]:
        return sorted((int(path.stem), path) for path in self._packed.glob("*.seg"))

    def _open_segment(self, number: int) -> int:
        flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC
        return os.open(self._segment_path(number), flags, 0o600)

    def _next_segment(self) -> None:
        fd = self._open_segment(self._segment + 1)  # if the disk refuses, the old one stays open
        os.close(self._fd)
        self._segment, self._fd, self._size = self._segment + 1, fd, 0

    def _enter(self, log: Archived) -> None:
        _, job, *_ = log.attempt.split("/")
        self._index.execute(
            "INSERT OR REPLACE INTO log VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
            (log.attempt, job, *log[1:]),
        )

    def _open_index(self) -> sqlite3.Connection:
        """Open the index; one that is missing or damaged is built from what it tells of."""
        if self._index_path.exists():
            with suppress(sqlite3.DatabaseError):
                index = self._connect()
                if index.execute("PRAGMA quick_check").fetchone() == ("ok",):
                    return index
            for suffix in ("", "-wal", "-shm"):
                Path(f"{self._index_path}{suffix}").unlink(missing_ok=True)
        self._index = self._connect()
        for log in self._scan():
            self._enter(log)
        return self._index

    def _connect(self) -> sqlite3.Connection:
        index = sqlite3.connect(self._index_path, check_same_thread=False, isolation_level=None)
        # Each statement commits by itself.
        # WAL without an fsync per commit: a power loss may lose the last entries, never the index.
        index.execute("PRAGMA journal_mode = WAL")
        index.execute("PRAGMA synchronous = NORMAL")
        index.executescript(_SCHEMA)
        return index

    def _scan(self) -> Iterator[Archived]:
        """Yield what the archive's files tell of themselves."""
        for number, path in self._segments():
            yield from _entries(number, path.read_bytes())
        for path in sorted(self._large.glob(f"*/{_HEADER_FILE}")):
            header = msgspec.json.decode(path.read_bytes(), type=_Header)
            yield _archived(header, bytes=_size(path.parent))


def copy_archive(root: Path, dest: Path) -> None:
    """Copy an archive that its owner goes on writing; the index is left out: it is built again.

    A job that is deleted meanwhile may take its packed log out of the copy too. Raises OSError.
    """
    copy_segments(sorted((root / "packed").glob("*.seg")), dest / "packed")
    for header in sorted((root / "large").glob(f"*/{_HEADER_FILE}")):  # it says that all is here
        with suppress(FileNotFoundError):
            for path in sorted(header.parent.iterdir()):
                link(path, dest / "large" / header.parent.name / path.name)


def _header(log: Archived) -> bytes:
    return msgspec.json.encode(
        _Header(VERSION, log.attempt, log.ended_ms, log.first_seq, log.next_seq)
    )


def _archived(header: _Header, **place: int) -> Archived:
    return Archived(header.attempt, header.ended_ms, header.first_seq, header.next_seq, **place)


def _size(directory: Path) -> int:
    return sum(path.stat().st_size for path in directory.glob("*") if path.name != _HEADER_FILE)


def _entries(segment: int, data: bytes) -> Iterator[Archived]:
    """Yield the sound entries of a segment; deleted ones fail their crc, as intended."""
    offset = 0
    while offset + _ENTRY.size <= len(data):
        size, crc, header_size = _ENTRY.unpack_from(data, offset)
        body = offset + _ENTRY.size + header_size
        end = body + size
        if header_size > _MAX_HEADER or end > len(data):
            return  # a torn tail: nothing behind it was ever in the index
        if google_crc32c.value(data[offset + _ENTRY.size : end]) == crc:
            header = msgspec.json.decode(data[offset + _ENTRY.size : body], type=_Header)
            yield _archived(header, segment=segment, offset=offset, bytes=end - offset)
        offset = end
