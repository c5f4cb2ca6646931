"""A worker's queue of logs and outputs that wait for a voter, and the pieces that it sends."""

from __future__ import annotations

import logging
import sqlite3
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from actors import limits
from actors.backends.disks.disk import refusing
from actors.backends.logs.job_log_archive import Part
from actors.backends.logs.job_logs import JobLogs
from actors.backends.logs.output_files import OutputFiles, sha256_of
from actors.backends.spool.spool import chunks_of
from actors.core.disk.voter_copies import (
    RUNNING_LOG,
    START,
    CopyPieces,
    Original,
    Piece,
    Position,
    Progress,
)
from actors.model import keys

_log: Final = logging.getLogger(__name__)
# Enough for the bulk channel, and little enough that a slow uplink delays no heartbeat for long.
_MESSAGE_BYTES: Final = 2 * limits.BLOB_FROM_BYTES
_MESSAGE_ORIGINALS: Final = 128
_SCHEMA: Final = """
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
CREATE TABLE IF NOT EXISTS original (
    number INTEGER PRIMARY KEY, attempt TEXT NOT NULL, ended_ms INTEGER NOT NULL,
    digest TEXT NOT NULL, UNIQUE (attempt, digest)
);
"""


class DiskOutbox:
    """The `Outbox` port. Its file exists only once the node has had something to copy."""

    def __init__(self, data: Path, logs: JobLogs, outputs: OutputFiles) -> None:
        self._path = data / "copies" / "outbox.sqlite"
        self._logs, self._spool_of = logs.archived, logs.spool_directory
        self._outputs = outputs
        self._connection: sqlite3.Connection | None = None

    def close(self) -> None:
        """Release the file."""
        if self._connection is not None:
            self._connection.close()

    @refusing("the logs and outputs that wait for a voter")
    def add(self, original: Original) -> None:
        """Queue an original. In a full queue, it displaces the oldest."""
        row = (original.attempt, original.ended_ms, original.digest)
        self._queue().execute("INSERT OR IGNORE INTO original VALUES (NULL, ?, ?, ?)", row)
        displaced = self._queue().execute(
            "DELETE FROM original WHERE number <= (SELECT max(number) FROM original) - ?",
            (limits.UNCOPIED_ORIGINALS,),
        )
        if displaced.rowcount:
            _log.warning("too many logs and outputs are waiting for a voter; skipping the oldest")

    @refusing("the logs and outputs that wait for a voter")
    def next_pieces(self, progress: Progress) -> CopyPieces | None:
        """Remove the originals that are copied or gone, and return the next pieces."""
        if not self._path.exists():
            return None
        for original, position in progress.items():
            if position is None:
                self._remove(original)
        pieces: list[Piece] = []
        data = bytearray()
        while not pieces and (originals := self._oldest()):
            for original in originals:
                if len(data) + sum(len(piece.summary) for piece in pieces) < _MESSAGE_BYTES:
                    pieces += self._cut(original, progress.get(original) or START, data)
        return CopyPieces(tuple(pieces), bytes(data)) if pieces else None

    def _cut(self, original: Original, after: Position, data: bytearray) -> Iterator[Piece]:
        """Yield the pieces that fit into a message, and append their bytes to its `data`."""
        try:
            parts, next_seq = self._parts(original, is_new=after == START)
            parts = [part for part in parts if part.number >= after[0]]
            for part in parts:
                offset = after[1] if part.number == after[0] else 0
                room = _MESSAGE_BYTES - len(data)
                read = part.read(offset, room + 1)
                size_bytes = min(len(read), room)
                is_last = part is parts[-1] and len(read) <= room
                data += read[:room]
                ends_log = is_last and not original.digest
                summary = self._logs.summary(original.attempt) if ends_log else b""
                yield Piece(original, after, part.number, size_bytes, is_last, next_seq, summary)
                after = part.number, offset + size_bytes
                if len(read) > room:
                    return
        except OSError as error:  # it must not hold up the others
            _log.warning(
                "the log or output of %s can't be read, so it won't be copied to a voter: %s",
                original.attempt,
                error,
            )
            parts = []
        if not parts:
            self._remove(original)

    def _parts(self, original: Original, is_new: bool) -> tuple[list[Part], int]:
        """Return the parts of an original, none if it is gone, and where a log ends."""
        if original.digest == RUNNING_LOG:
            return [Part(*chunk) for chunk in chunks_of(self._spool_of(original.attempt))], 0
        if not original.digest:
            log = self._logs.find(original.attempt)
            return ([], 0) if log is None else (self._logs.parts(log), log.next_seq)
        job_id, task, _ = keys.attempt_parts(original.attempt)
        path = self._outputs.path(job_id, task)
        # A later attempt may have replaced the output. A voter that finds it changed starts anew.
        if path is None or (is_new and sha256_of(path) != original.digest):
            return [], 0
        return [Part(0, path)], 0

    def _oldest(self) -> list[Original]:
        rows = self._queue().execute(
            "SELECT attempt, ended_ms, digest FROM original ORDER BY number LIMIT ?",
            (_MESSAGE_ORIGINALS,),
        )
        return [Original(*row) for row in rows]

    def _remove(self, original: Original) -> None:
        self._queue().execute(
            "DELETE FROM original WHERE attempt = ? AND digest = ?",
            (original.attempt, original.digest),
        )

    def _queue(self) -> sqlite3.Connection:
        if self._connection is None:
            self._path.parent.mkdir(mode=0o700, exist_ok=True)
            self._connection = _open(self._path)
        return self._connection


def _open(path: Path) -> sqlite3.Connection:
    """Open the queue. A damaged queue is replaced by an empty one."""
    connection = sqlite3.connect(path, check_same_thread=False, isolation_level=None)
    try:
        connection.executescript(_SCHEMA)
        if connection.execute("PRAGMA quick_check").fetchone() == ("ok",):
            return connection
    except sqlite3.OperationalError:  # such as a full disk, which says nothing about the file
        connection.close()
        raise
    except sqlite3.DatabaseError:
        pass
    connection.close()
    _log.warning("%s is damaged, so its logs and outputs won't be copied to a voter", path)
    for suffix in ("", "-wal", "-shm"):
        Path(f"{path}{suffix}").unlink(missing_ok=True)
    return _open(path)
