"""The chunk files of one attempt's log, which keep its start and its end within a size limit.

    first half, kept │ marker: how much is missing │ second half: the newest chunks

Invariants
1. A record is written in a single write, before anyone learns its sequence number.
2. At most `log_bytes` of the job's log are kept. In the second half, the newest chunk replaces the
   oldest. A marker takes the place of the first chunk that was removed. Before that, closed chunks
   lose the replaced drawings of progress bars, which leaves gaps in the sequence numbers.
3. When the disk is full, whole records are dropped and counted. A marker reports the loss once
   there is free space again.
"""

from __future__ import annotations

import os
from collections import deque
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.spool.spool import (
    chunk_name,
    chunks_of,
    logged_seq,
    write_whole,
)
from actors.core.metrics.names import may_have_metrics
from actors.core.metrics.redraws import may_be_drawing, superseded
from actors.core.supervisor.log_record import (
    MISSING,
    PARTIAL,
    SUPERVISOR,
    TRUNCATED,
    LogRecord,
    Torn,
    decode_record,
    encode_record,
    line_count,
    sound_records,
)
from actors.limits import LOG_CHUNK_BYTES

_CLOSED: Final = -1
_THINNED_LOGS: Final = 8  # times `log_bytes`; this bounds the files, as a thinned chunk remains
_SEARCHED_BYTES: Final = 4096  # for metrics; the node searches a longer log


class LogChunks:
    """Takes records of at most `piece_bytes` each."""

    def __init__(self, directory: str, log_bytes: int) -> None:
        self.next_seq = 0
        self.dropped_bytes = 0
        self.may_have_metrics = False  # otherwise the finish doesn't wait for the log's summary
        self.error = ""  # why records could not be written, if so
        self.piece_bytes = max(1, log_bytes // 8)  # so that the newest chunk always fits
        self.directory = directory
        self._chunk_bytes = min(LOG_CHUNK_BYTES, self.piece_bytes)
        self._room = log_bytes
        self._first_room = log_bytes // 2
        self._in_first_half = True
        self._newest: dict[int, int] = {}  # bytes of each chunk of the second half, by first seq
        self._cut_seq = -1  # where the marker stands, if something went
        self._cut_bytes = 0
        self._lost_bytes = 0  # since the last record that could be written
        self._fd = _CLOSED
        self._chunk_size = 0
        self._chunk_seq = 0
        self._drawn_bytes = 0  # of the open chunk's records that look like progress bars
        self._redrawn_chunks: deque[int] = deque()
        self._thinning_room = _THINNED_LOGS * log_bytes

    def resume(self) -> None:
        """Continue behind the chunks that an earlier instance has written."""
        directory = Path(self.directory)
        self.next_seq = logged_seq(directory)
        self.may_have_metrics = True
        chunks = {seq: _read(path) for seq, path in chunks_of(directory)}
        for seq, (_, cut_bytes) in chunks.items():
            if cut_bytes:
                self._cut_seq, self._cut_bytes, self.dropped_bytes = seq, cut_bytes, cut_bytes
                del chunks[seq]
                break
        for seq, (size, _) in chunks.items():
            self._room -= size
            if seq < self._cut_seq or (self._cut_seq < 0 and size <= self._first_room):
                self._first_room -= size
            else:
                self._in_first_half, self._first_room = False, 0
                self._newest[seq] = size

    def append(self, stream: int, data: bytes, flags: int, now_ms: int) -> None:
        """Write a record of the job's output; it is on disk when this returns, or counted."""
        self.may_have_metrics = (
            self.may_have_metrics
            or bool(flags & PARTIAL)  # a name may continue in the next piece
            or self._chunk_size + len(data) > _SEARCHED_BYTES
            or may_have_metrics(data)
        )
        if self._lost_bytes and not self._tell_lost(now_ms):
            self._lose(data)
            return
        if self._in_first_half and len(data) > self._first_room:
            self._in_first_half = False
            self.close()
        if not self._write(LogRecord(self.next_seq, now_ms, stream, flags, data)):
            self._lose(data)
            return
        self._room -= len(data)
        if self._in_first_half:
            self._first_room -= len(data)
            return
        self._newest[next(reversed(self._newest))] += len(data)
        while self._room < 0:
            if self._redrawn_chunks:
                self._drop_redraws(self._redrawn_chunks.popleft())
            else:
                self._drop_oldest(now_ms)

    def note(self, text: str, now_ms: int, flags: int = 0) -> bool:
        """Write a line of the job supervisor's own; False when it could not be."""
        line = f"[jobd] {text}\n".encode()
        return self._write(LogRecord(self.next_seq, now_ms, SUPERVISOR, flags, line))

    def end(self, now_ms: int) -> None:
        """Close the log. Without room for a marker, a gap stands for its lost end."""
        if self._lost_bytes and not self._tell_lost(now_ms):
            self.next_seq += 1
        self.close()

    def close(self) -> None:
        """End the chunk that is being written."""
        if self._fd != _CLOSED:
            os.close(self._fd)
            self._fd = _CLOSED
        # Rewriting many chunks for a few bytes each would hold up the job supervisor.
        least = self._chunk_bytes // 8
        if least < self._drawn_bytes <= self._thinning_room:
            self._thinning_room -= self._drawn_bytes
            with suppress(OSError):
                if least < self._thinned(self._chunk_seq)[1]:
                    self._redrawn_chunks.append(self._chunk_seq)
        self._drawn_bytes = 0

    def _lose(self, data: bytes) -> None:
        self._lost_bytes += len(data)
        self.dropped_bytes += len(data)

    def _tell_lost(self, now_ms: int) -> bool:
        """Write that bytes are missing here; False while there is still no room."""
        text = f"{self._lost_bytes} bytes are missing here: {self.error}"
        if not self.note(text, now_ms, MISSING):
            return False
        self._lost_bytes = 0
        return True

    def _thinned(self, first_seq: int) -> tuple[list[LogRecord], int]:
        """Return a chunk's records without the replaced drawings, and the bytes that this saves."""
        records = [record for record, _ in sound_records(self._path(first_seq).read_bytes())]
        gone = {record.seq: len(record.data) for record in superseded(records)}
        return [record for record in records if record.seq not in gone], sum(gone.values())

    def _drop_redraws(self, first_seq: int) -> None:
        path = self._path(first_seq)
        with suppress(OSError):  # then whole chunks make the room
            kept, size = self._thinned(first_seq)
            thinned = path.with_name("thinned")
            thinned.write_bytes(b"".join(map(encode_record, kept)))
            thinned.replace(path)
            self._room += size
            self.dropped_bytes += size
            if first_seq in self._newest:
                self._newest[first_seq] -= size

    def _drop_oldest(self, now_ms: int) -> None:
        first = next(iter(self._newest))
        size = self._newest.pop(first)
        self._room += size
        self._cut_bytes += size
        self.dropped_bytes += size
        if self._cut_seq < 0:
            self._cut_seq = first
        else:
            self._path(first).unlink(missing_ok=True)
        text = f"[jobd] {self._cut_bytes} bytes are missing here: the log reached its size limit\n"
        marker = LogRecord(self._cut_seq, now_ms, SUPERVISOR, TRUNCATED, text.encode())
        with suppress(OSError):  # readers see the gap all the same
            self._path(self._cut_seq).write_bytes(encode_record(marker))

    def _write(self, record: LogRecord) -> bool:
        """Write a record whole or not at all; False when it could not be."""
        encoded = encode_record(record)
        try:
            if self._fd == _CLOSED or self._chunk_size >= self._chunk_bytes:
                self._open_chunk()
            write_whole(self._fd, encoded)
        except OSError as error:
            # The job matters more than its log: it goes on; the exit record says what is missing.
            self.error = error.strerror or str(error)
            if self._fd != _CLOSED:  # the next record goes where this one began
                os.ftruncate(self._fd, self._chunk_size)
            return False
        self._chunk_size += len(encoded)
        if may_be_drawing(record):
            self._drawn_bytes += len(record.data)
        self.next_seq = record.seq + line_count(record.data)
        return True

    def _open_chunk(self) -> None:
        self.close()
        flags = os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND | os.O_CLOEXEC
        self._fd = os.open(self._path(self.next_seq), flags, 0o600)
        self._chunk_seq, self._chunk_size = self.next_seq, 0
        if not self._in_first_half:
            self._newest[self.next_seq] = 0

    def _path(self, first_seq: int) -> Path:
        return Path(self.directory, chunk_name(first_seq))


def _read(path: Path) -> tuple[int, int]:
    """Return how many bytes of output a chunk has, and how many a marker in it says are missing."""
    data, offset, size = path.read_bytes(), 0, 0
    with suppress(Torn):
        while offset < len(data):
            record, offset = decode_record(data, offset)
            if record.flags & TRUNCATED:
                return 0, int(record.data.split()[1])
            size += len(record.data) if record.stream != SUPERVISOR else 0
    return size, 0
