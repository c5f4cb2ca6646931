"""The on-disk format of the records in a job's log.

    [len u32][crc32c u32][seq u64][time_ms u64][stream u8][flags u8][bytes]        little endian

`len` counts the bytes after the header, and the CRC covers everything after itself. A record holds
one or more whole lines, or one piece of a line, exactly as the job wrote them. Newlines are kept
and no encoding is assumed, so concatenating a stream's records reproduces the stream.

Every line, or piece of a line, has its own sequence number. A record's `seq` is that of its first
line, and the next record starts at `seq + lines`. The numbers are consecutive across both streams,
so a missing number means missing output.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

import google_crc32c

SUPERVISOR: Final = 0  # a line of the job supervisor itself
STDOUT: Final = 1
STDERR: Final = 2

PARTIAL: Final = 1  # flag: a piece of a line; the stream's next record goes on with it
TRUNCATED: Final = 2  # flag: it stands for what was dropped, as the job wrote more than is kept
PROGRESS: Final = 4  # flag: it comes from an installation, a build or a pull, and not from the job
MISSING: Final = 8  # flag: it stands for output that was lost for another reason than its size
MARKS_LOSS: Final = TRUNCATED | MISSING

_CRC_FROM: Final = 8
_HEADER: Final = struct.Struct("<IIQQBB")
_COVERED: Final = struct.Struct("<QQBB")
_HEADER_WITH_KIND: Final = struct.Struct("<IIQ10s")  # time, stream and flags as one value
_LENGTH_AND_SEQ: Final = struct.Struct("<I4xQ")
HEADER_BYTES: Final = _HEADER.size


class LogRecord(NamedTuple):
    """One record, or one line of it. `time_ms` is when the job supervisor read it."""

    seq: int
    time_ms: int
    stream: int
    flags: int
    data: bytes


class Torn(Exception):
    """The bytes end within a record (`next_offset` None), or their crc fails.

    Then `next_offset` is where the next record begins, if the length at least is right.
    """

    def __init__(self, next_offset: int | None) -> None:
        super().__init__("incomplete" if next_offset is None else "bad crc")
        self.next_offset = next_offset


def encode_record(record: LogRecord) -> bytes:
    """Return the bytes of a record."""
    covered = _COVERED.pack(record.seq, record.time_ms, record.stream, record.flags) + record.data
    crc: int = google_crc32c.value(covered)
    return len(record.data).to_bytes(4, "little") + crc.to_bytes(4, "little") + covered


def decode_record(data: bytes, offset: int) -> tuple[LogRecord, int]:
    """Return the record at an offset and the offset behind it. Raises Torn."""
    body = offset + HEADER_BYTES
    if len(data) < body:
        raise Torn(None)
    length, crc, seq, time_ms, stream, flags = _HEADER.unpack_from(data, offset)
    end = body + length
    if len(data) < end:
        raise Torn(None)
    if google_crc32c.value(data[offset + _CRC_FROM : end]) != crc:
        raise Torn(end)
    return LogRecord(seq, time_ms, stream, flags, data[body:end]), end


def sound_records(data: bytes) -> Iterator[tuple[LogRecord, int]]:
    """Yield each record whose CRC holds, with the offset behind it. Skip the damaged records."""
    offset = 0
    while offset < len(data):
        try:
            record, offset = decode_record(data, offset)
        except Torn as torn:
            if torn.next_offset is None:
                return
            offset = torn.next_offset
        else:
            yield record, offset


def joined_records(data: bytes, from_seq: int) -> Iterator[tuple[LogRecord, int]]:
    """Yield the sound records from about `from_seq` on, each with the sequence number behind it.

    A job that prints without a buffer leaves many tiny records. Those of one millisecond and one
    stream are joined, so that no later step has to handle them one by one.
    """
    for start, end, last_seq, parts in _runs(data, _offset_before(data, from_seq)):
        _, _, seq, time_ms, stream, flags = _HEADER.unpack_from(data, start)
        run = LogRecord(seq, time_ms, stream, flags, b"".join(parts))
        behind = seq_behind(run)
        if len(parts) == 1 or (not flags and behind == last_seq + line_count(parts[-1])):
            yield run, behind
        else:
            yield from ((each, seq_behind(each)) for each, _ in sound_records(data[start:end]))


def _runs(data: bytes, start: int) -> Iterator[tuple[int, int, int, list[bytes]]]:
    """Group the sound records by time, stream and flags.

    Yield the offsets of each group's start and end, its last record's `seq`, and their bytes.
    """
    unpack, checksum, size = _HEADER_WITH_KIND.unpack_from, google_crc32c.value, len(data)
    run_start, run_kind, last_seq = start, b"", 0
    parts: list[bytes] = []
    while (body := start + HEADER_BYTES) <= size:
        length, crc, seq, kind = unpack(data, start)
        end = body + length
        if end <= size and checksum(data[start + _CRC_FROM : end]) == crc:
            if kind != run_kind:
                if parts:
                    yield run_start, start, last_seq, parts
                run_start, run_kind, parts = start, kind, []
            parts.append(data[body:end])
            last_seq = seq
        start = end
    if parts:
        yield run_start, size, last_seq, parts


def _offset_before(data: bytes, wanted_seq: int) -> int:
    """Return where the last record at or below a sequence number begins; 0 if it is damaged."""
    found = start = 0
    unpack, last_start = _LENGTH_AND_SEQ.unpack_from, len(data) - HEADER_BYTES
    while start <= last_start:
        length, seq = unpack(data, start)
        if seq > wanted_seq:
            break
        found, start = start, start + HEADER_BYTES + length
    try:
        decode_record(data, found)
    except Torn:
        return 0
    return found


def line_count(data: bytes) -> int:
    """Return how many sequence numbers these bytes take: their lines, an open one included."""
    return data.count(b"\n") + (not data.endswith(b"\n"))


def seq_behind(record: LogRecord) -> int:
    """Return the sequence number that follows a record's last line."""
    data = record.data
    newlines = len(data) - len(data.replace(b"\n", b""))  # for usual lines, far faster than `count`
    return record.seq + newlines + (not data.endswith(b"\n"))


def split_at(record: LogRecord, seq: int) -> tuple[LogRecord, LogRecord]:
    """Cut a record before one of its lines, which must not be the first."""
    data = record.data
    rest = data.split(b"\n", seq - record.seq)[-1]
    return record._replace(data=data[: -len(rest)]), record._replace(seq=seq, data=rest)


def lines_of(records: Iterable[LogRecord]) -> Iterator[LogRecord]:
    """Yield each line of some records as a record of its own."""
    for first, time_ms, stream, flags, data in records:
        start = 0
        for seq in range(first, first + line_count(data)):
            end = data.find(b"\n", start) + 1 or len(data)
            yield LogRecord(seq, time_ms, stream, flags, data[start:end])
            start = end
