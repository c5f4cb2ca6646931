"""Put together the copies that a voter receives, and file them with its own logs and outputs."""

from __future__ import annotations

import shutil
import time
from collections import OrderedDict
from collections.abc import Callable
from pathlib import Path
from typing import Final

from actors import limits
from actors.backends.disks.disk import refusing
from actors.backends.logs.job_log_archive import Archive, Archived, Part
from actors.backends.logs.job_logs import INCOMING, incoming_copy
from actors.backends.logs.output_files import OutputFiles, sha256_of
from actors.backends.spool.spool import chunk_name, chunks_of
from actors.core.disk.usage import DiskUsage
from actors.core.disk.voter_copies import (
    RUNNING_LOG,
    START,
    CopyPieces,
    Original,
    OutputBytes,
    Piece,
    PiecesCopied,
    Position,
    ReadOutputCopy,
)
from actors.errors import InvalidInput, NotFound, ReadOnly
from actors.model import keys

_READ_BYTES: Final = 512 * 1024
_DELETED_JOBS: Final = 10_000  # remembered, because their pieces may still be on the way


class DiskInbox:
    """The `Inbox` port. `usage` measures the file system of the data directory."""

    def __init__(
        self, data: Path, logs: Archive, outputs: OutputFiles, usage: Callable[[], DiskUsage]
    ) -> None:
        self._data, self._incoming = data, data / INCOMING
        self._logs = logs
        self._outputs = outputs
        self._usage = usage
        self._deleted: OrderedDict[str, None] = OrderedDict()

    @refusing("the copies of logs and outputs")
    def receive(self, message: CopyPieces) -> PiecesCopied:
        """Add each piece that continues its copy, and return where the copies end."""
        if self._usage().excess_bytes:  # a copy would displace other logs
            raise ReadOnly("its disk is low on space")
        if sum(piece.size_bytes for piece in message.pieces) != len(message.data):
            raise InvalidInput("the sizes of the pieces don't match their data")
        positions, start = [], 0
        for piece in message.pieces:
            positions.append(self._add(piece, message.data[start : start + piece.size_bytes]))
            start += piece.size_bytes
        return PiecesCopied(tuple(positions))

    def _add(self, piece: Piece, data: bytes) -> Position | None:
        original = piece.original
        if not self._is_wanted(original):
            return None
        directory = incoming_copy(self._data, original.attempt, original.digest or "log")
        parts = chunks_of(directory)
        is_whole = not parts and piece.after == START and piece.is_last
        if is_whole and not original.digest and not piece.summary:
            self._logs.pack(_archived(piece), data)  # most logs are this short
            return self._drop_running(original)
        position = (parts[-1][0], parts[-1][1].stat().st_size) if parts else START
        if piece.after != position:
            return position
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        with (directory / chunk_name(piece.part)).open("ab") as file:
            file.write(data)
            position = piece.part, file.tell()
        if original.digest == RUNNING_LOG:
            if sum(path.stat().st_size for _, path in parts) > limits.LOG_ATTEMPT_BYTES:
                parts[len(parts) // 2][1].unlink()  # the original has lost its middle too
            return None if piece.is_last else position
        if not piece.is_last:
            return position
        is_sound = self._file(piece, directory)
        shutil.rmtree(directory)
        return self._drop_running(original) if is_sound else START

    def _drop_running(self, original: Original) -> Position | None:
        """Delete the copy that an ended log has replaced, and return that no more is needed."""
        if not original.digest:
            running = incoming_copy(self._data, original.attempt, RUNNING_LOG)
            shutil.rmtree(running, ignore_errors=True)
        return None

    def _is_wanted(self, original: Original) -> bool:
        job_id, task, _ = keys.attempt_parts(original.attempt)
        if original.digest not in ("", RUNNING_LOG):
            is_here = self._outputs.copy_path(job_id, task, original.digest).exists()
        else:
            is_here = self._logs.find(original.attempt) is not None
        return not is_here and job_id not in self._deleted

    def _file(self, last: Piece, directory: Path) -> bool:
        """Make a complete copy readable. Return False for an output with the wrong digest."""
        original, parts = last.original, chunks_of(directory)
        if not original.digest:  # each record of a log has its own checksum
            self._logs.move(_archived(last), parts, last.summary)
            return True
        job_id, task, _ = keys.attempt_parts(original.attempt)
        _, path = parts[0]
        if sha256_of(path) != original.digest:
            return False
        self._outputs.take_copy(job_id, task, original.digest, path, original.ended_ms)
        return True

    @refusing("the copies of logs and outputs")
    def read_output(self, asked: ReadOutputCopy) -> OutputBytes:
        """Return bytes of the copy of an output. Raises NotFound."""
        path = self._outputs.copy_path(asked.job_id, asked.task, asked.digest)
        if not path.exists():
            raise NotFound(f"there is no copy of the output of job {asked.job_id}")
        return OutputBytes(Part(0, path).read(asked.offset, _READ_BYTES))

    @refusing("the copies of logs and outputs")
    def forget(self, job_id: str) -> None:
        """Delete the partial copies of a deleted job, and ignore its further pieces."""
        self._deleted[job_id] = None
        if len(self._deleted) > _DELETED_JOBS:
            self._deleted.popitem(last=False)
        for directory in list(self._incoming.glob("*")):
            if directory.name.startswith(f"{job_id}."):
                shutil.rmtree(directory)

    @refusing("the copies of logs and outputs")
    def prune(self) -> None:
        """Delete the partial copies that have not grown for a long time."""
        for directory in list(self._incoming.glob("*")):
            is_log = directory.name.endswith(RUNNING_LOG)
            before_s = time.time() - (limits.LOG_KEEP_S if is_log else limits.PARTIAL_COPY_KEEP_S)
            if all(path.stat().st_mtime < before_s for _, path in chunks_of(directory)[-1:]):
                shutil.rmtree(directory)


def _archived(last: Piece) -> Archived:
    return Archived(last.original.attempt, last.original.ended_ms, last.part, last.next_seq)
