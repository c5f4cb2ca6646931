"""Read job logs from the spool while the job supervisor holds the attempt, then from the archive.

    <data>/joblogs/
        index.sqlite             the location of each archived attempt's log
        packed/<n>.seg           the chunks of small logs, concatenated
        large/<job>.<t>.<n>/     the chunk files of a large log, moved unchanged, then `header`
                                 and `summary` (job_log_summaries.py)
        unknown/, copying/       see `jobd/node/wiring/unknown_logs.py`

A node may finish two hundred jobs a second, so short logs share segments. A segment entry is `[len
u32][crc32c u32][header len u32][header][chunk bytes]`, little-endian. The header is JSON (attempt,
end time, first and next sequence number), from which a lost index is rebuilt.

Invariants
1. A record that fails its checksum is never served. The page reports a gap instead.
2. Archiving can be repeated safely. A log is indexed only once its bytes are in the archive, and
   only the job supervisor removes it from the spool, on `Ack`.
3. Deleting a log erases its bytes: files are removed and packed entries are overwritten.

Every call blocks, and only one thread may use a `JobLogs`.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from itertools import chain
from pathlib import Path
from typing import Final

from actors.backends.disks.disk import refusing
from actors.backends.logs.job_log_archive import Archive, Archived
from actors.backends.spool.endpoint import pool_directory
from actors.backends.spool.spool import (
    attempt_of,
    chunk_name,
    chunks_behind,
    chunks_of,
    directory_name,
    logged_seq,
    read_exit,
)
from actors.core.disk.ports import LogPage, StoredLog
from actors.core.disk.voter_copies import RUNNING_LOG
from actors.core.spec.job_types import JOB_TYPES
from actors.core.supervisor.log_record import (
    MARKS_LOSS,
    LogRecord,
    joined_records,
    line_count,
    sound_records,
    split_at,
)
from actors.errors import NotFound
from actors.limits import LOG_CHUNK_BYTES, LOG_PAGE_BYTES

INCOMING: Final = "copies/incoming"
_PACKED_BYTES: Final = LOG_CHUNK_BYTES  # a larger log is moved, not copied
_SHORT_BYTES: Final = 16 * 1024


class JobLogs:
    """The job logs of one data directory, whose node has these `pools`."""

    @refusing("the job logs")
    def __init__(self, data: Path, pools: Iterable[str] = ()) -> None:
        self._spools = spools_of(data, pools)
        self._archive = Archive(data / "joblogs")
        self._data = data

    @property
    def archived(self) -> Archive:
        """The logs of ended attempts, including the copies from workers."""
        return self._archive

    def close(self) -> None:
        """Release the files."""
        self._archive.close()

    def read(
        self, attempt_key: str, from_seq: int = 0, limit: int = 1000, stream: int | None = None
    ) -> LogPage:
        """Return at most `limit` lines at or above a sequence number, of one stream or of all.

        A number below 0 counts from the end there is: -1 is the last line.
        A page ends early, too, once it has LOG_PAGE_BYTES.
        Raises NotFound for an attempt that is in neither place, InvalidInput for no attempt key.
        """
        archived = self._archive.find(attempt_key)
        if archived is None and (page := self._read_spool(attempt_key, from_seq, limit, stream)):
            return page
        archived = archived or self._archive.find(attempt_key)  # it moved while we looked
        if (
            archived is None
            and (copy := incoming_copy(self._data, attempt_key, RUNNING_LOG)).is_dir()
        ):
            from_seq = _counted(from_seq, end_seq := logged_seq(copy))
            chunks = map(_bytes_of, chunks_behind(copy, from_seq))
            return _page(chunks, from_seq, limit, stream, end_seq)
        if archived is None:
            raise NotFound(f"there is no log of {attempt_key}")
        from_seq = _counted(from_seq, archived.next_seq)
        return _page(
            self._archive.chunks(archived, from_seq), from_seq, limit, stream, archived.next_seq
        )

    @refusing("the job logs")
    def archive(
        self, attempt_key: str, now_ms: int, log_seq: int = 0, *, may_pack: bool = True
    ) -> None:
        """Keep a finished attempt's log beyond its spool. Raises NotFound when nothing is there.

        `log_seq` is that of its exit record; without it the log ends with its last sound record.
        A packed log has no place for a summary.
        """
        if self._archive.find(attempt_key) is not None:
            return
        if may_pack and log_seq and (short := self._short(attempt_key, log_seq)):
            self._archive.pack(Archived(attempt_key, now_ms, 0, log_seq), short)
            return
        directory = self.spool_directory(attempt_key)
        chunks = chunks_of(directory)
        if not chunks and not directory.is_dir():
            raise NotFound(f"the spool has no log of {attempt_key}")
        first_seq = chunks[0][0] if chunks else 0
        # By the cluster's clock: this machine's may be wrong, and put right before the log is old.
        log = Archived(attempt_key, now_ms, first_seq, log_seq or logged_seq(directory))
        may_pack = may_pack and not self._archive.moved_to(attempt_key).exists()
        if may_pack and (body := _small(chunks)) is not None:
            self._archive.pack(log, body)
        else:
            self._archive.move(log, chunks)

    @refusing("the job logs")
    def delete(self, job_id: str) -> None:
        """Remove the archived logs of a job."""
        self._archive.delete(job_id)

    @refusing("the job logs")
    def stored(self, segment: str = "") -> list[StoredLog]:
        """Return the large logs and the segments, or else the logs in one segment."""
        return self._archive.stored(segment)

    @refusing("the job logs")
    def drop(self, log: StoredLog, spared: Iterable[str] = ()) -> int:
        """Delete a log, or a segment except for some attempts. Return how many logs went."""
        return self._archive.drop(log, spared)

    @refusing("the job logs")
    def since(self, since_ms: int) -> list[str]:
        """Return the attempts whose logs weren't archived before a time."""
        return sorted({*self.spooled(), *self._archive.since(since_ms)})

    def spool_directory(self, attempt_key: str) -> Path:
        """Return the directory that has an attempt's chunks until they are archived."""
        return self._spool_of(attempt_key) / directory_name(attempt_key)

    def spooled(self) -> dict[str, Path]:
        """Return the directory of each attempt that a job supervisor holds."""
        return attempts_in(self._spools)

    def _short(self, attempt_key: str, log_seq: int) -> bytes:
        """Return the whole log if it is one chunk under _SHORT_BYTES, as most are; else b"".

        This lists no directory. System calls are costly here: after each, this thread waits for the
        node's loop to release the interpreter.
        """
        for spool in self._spools:
            path = f"{spool}/{directory_name(attempt_key)}/{chunk_name(0)}"
            try:
                fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
            except FileNotFoundError:
                continue
            try:
                data = os.read(fd, _SHORT_BYTES)
            finally:
                os.close(fd)
            ends = (each.seq + line_count(each.data) for each, _ in sound_records(data))
            return data if len(data) < _SHORT_BYTES and log_seq in ends else b""
        return b""

    def _spool_of(self, attempt_key: str) -> Path:
        """Return the spool that holds an attempt; that of commands when none does."""
        name = directory_name(attempt_key)
        return next((spool for spool in self._spools if (spool / name).is_dir()), self._spools[0])

    def _read_spool(
        self, attempt_key: str, from_seq: int, limit: int, stream: int | None
    ) -> LogPage | None:
        spool = self._spool_of(attempt_key)
        directory = spool / directory_name(attempt_key)
        if not directory.is_dir():
            return None
        exit_record = read_exit(spool, attempt_key)  # before the chunks: what it counts is there
        end_seq = exit_record.log_seq if exit_record is not None else None
        places = self._archive.moved_to(attempt_key), directory
        try:  # the job supervisor may forget it meanwhile
            if from_seq < 0:
                from_seq = _counted(from_seq, max(map(logged_seq, places)))
            chunks = (_bytes_of(path) for each in places for path in chunks_behind(each, from_seq))
            return _page(chunks, from_seq, limit, stream, end_seq)
        except FileNotFoundError:
            return None


def incoming_copy(data: Path, attempt_key: str, kind: str) -> Path:
    """Return the directory in which a voter receives the copy of a log or an output."""
    return data / INCOMING / f"{directory_name(attempt_key)}.{kind}"


def spools_of(data: Path, pools: Iterable[str] = ()) -> list[Path]:
    """Return the spools of a node's job types, and of these pools."""
    folders = [data / each.directory for each in JOB_TYPES.values()]
    folders += [pool_directory(data, name) for name in pools]
    return [folder / "spool" for folder in folders]


def attempts_in(spools: Iterable[Path]) -> dict[str, Path]:
    """Return the directory of each attempt in some spools."""
    paths = (path for spool in spools for path in spool.glob("*"))
    return {key: path for path in paths if (key := attempt_of(path.name))}


def _small(chunks: list[tuple[int, Path]]) -> bytes | None:
    """Return the bytes of a log that is to be packed, None for a larger one."""
    if sum(path.stat().st_size for _, path in chunks) > _PACKED_BYTES:
        return None
    return b"".join(path.read_bytes() for _, path in chunks)


def _bytes_of(chunk: Path) -> bytes:
    """Return a chunk of a log that grows; empty when it just went from the middle of it."""
    try:
        return chunk.read_bytes()
    except FileNotFoundError:
        if not chunk.parent.exists():
            raise
        return b""


def _counted(from_seq: int, end_seq: int) -> int:
    return from_seq if from_seq >= 0 else max(0, end_seq + from_seq)


def _page(
    chunks: Iterable[bytes],
    from_seq: int,
    limit: int,
    stream: int | None,
    end_seq: int | None,
) -> LogPage:
    """Cut a page out of chunks' bytes; `end_seq` is None while the log grows.

    Only the records at the page's edges are cut, because most readers don't need single lines.
    """
    records: list[LogRecord] = []
    gaps: list[tuple[int, int]] = []
    expected, lines_left, bytes_left = from_seq, limit, LOG_PAGE_BYTES
    for record, behind in chain.from_iterable(joined_records(each, from_seq) for each in chunks):
        if behind <= expected:
            continue
        if record.seq > expected:
            gaps.append((expected, record.seq))
        if stream is None or record.stream == stream:
            unread = split_at(record, expected)[1] if record.seq < expected else record
            count = behind - unread.seq
            fitting = min(lines_left, _lines_within(unread.data, bytes_left, count))
            if fitting < count:
                if fitting:
                    records.append(split_at(unread, unread.seq + fitting)[0])
                return LogPage(records, unread.seq + fitting, False, gaps)
            records.append(unread)
            lines_left, bytes_left = lines_left - count, bytes_left - len(unread.data)
        elif record.flags & MARKS_LOSS:  # the reader of one stream must learn of it too
            gaps.append((record.seq, behind))
        expected = behind
    if end_seq is not None and expected < end_seq:
        gaps.append((expected, end_seq))
        expected = end_seq
    return LogPage(records, expected, end_seq is not None, gaps)


def _lines_within(data: bytes, size: int, count: int) -> int:
    """Return how many of a record's `count` lines begin within its first `size` bytes."""
    if size <= 0:
        return 0
    return count if len(data) <= size else data.count(b"\n", 0, size - 1) + 1
