"""A segment: a file of plain batches, and an index with one entry for each batch.

    [base i64][end i64][at u32][size u32][records u32][records before u32][epoch i32]
    [max timestamp i64][max timestamp so far i64][appended i64][id i64][fingerprint i32][crc32c u32]

Both files only grow, so what a reader has found in the catalog stays as it is.
"""

from __future__ import annotations

import errno
import struct
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

from actors.backends.disk import refusal
from actors.backends.topic_log.catalog import INDEX_ENTRY_BYTES, Segment
from actors.backends.topic_log.crc import checked, with_crc
from actors.backends.topic_log.open_files import OpenFiles
from actors.core.topic.batch import header, headers, is_intact
from actors.errors import Corrupt

__all__ = ["IndexEntry", "Piece", "SegmentReader", "extended"]

_ENTRY: Final = struct.Struct(">qqIIIIiqqqqi")
_BLOCK: Final = 512  # entries that are read at once


class IndexEntry(NamedTuple):
    """Where a batch is. `newest_ms` and `appended_ms` never fall within a segment."""

    base: int
    end: int
    at: int
    size: int
    records: int
    records_before: int
    epoch: int
    max_timestamp_ms: int
    newest_ms: int
    appended_ms: int
    id: int
    fingerprint: int


class Piece(NamedTuple):
    """Bytes to write to a file."""

    name: str
    at: int
    data: bytes


def extended(
    partition: str, segment: Segment, batches: bytes, now_ms: int
) -> tuple[Segment, tuple[Piece, Piece]]:
    """Return a segment with more batches, and what to write to its files."""
    at, records, end = segment.size, segment.records, segment.end
    newest, has_ids = segment.max_timestamp_ms, segment.has_ids
    now_ms = max(now_ms, segment.last_ms)
    entries = []
    for batch in headers(batches):
        assert end <= batch.base < batch.end, "offsets rise"
        newest, end = max(newest, batch.max_timestamp_ms), batch.end
        place = (batch.base, end, at, batch.size, batch.count, records, batch.epoch)
        times = (batch.max_timestamp_ms, newest, now_ms)
        entries.append(with_crc(_ENTRY.pack(*place, *times, batch.id, batch.fingerprint)))
        at, records, has_ids = at + batch.size, records + batch.count, has_ids or batch.id != -1
    assert at == segment.size + len(batches), "batches are whole"
    base, first_ms = segment.base, segment.first_ms
    if not segment.batches:
        base, first_ms = header(batches).base, now_ms
    count = segment.batches + len(entries)
    log, index = segment.names(partition)
    return (
        Segment(segment.number, base, end, at, count, records, newest, first_ms, now_ms, has_ids),
        (
            Piece(log, segment.size, batches),
            Piece(index, segment.batches * INDEX_ENTRY_BYTES, b"".join(entries)),
        ),
    )


class SegmentReader:
    """Reads one segment, and checks all that it reads. Raises Corrupt, StorageFailed."""

    def __init__(self, files: OpenFiles, partition: str, segment: Segment) -> None:
        self.segment = segment
        self._files = files
        self._log, self._index = segment.names(partition)
        self._block_first, self._block = -1, b""

    def entry(self, number: int) -> IndexEntry:
        """Return the entry of a batch, by its number in the segment."""
        first = number - number % _BLOCK
        if first != self._block_first:
            size = min(_BLOCK, self.segment.batches - first) * INDEX_ENTRY_BYTES
            self._block = self._read(self._index, first * INDEX_ENTRY_BYTES, size)
            self._block_first = first
        at = (number - first) * INDEX_ENTRY_BYTES
        data = checked(self._block[at : at + INDEX_ENTRY_BYTES], _ENTRY.size)
        if not data:
            raise _damaged(self._index, f"entry {number} fails its CRC")
        return IndexEntry._make(_ENTRY.unpack(data))

    def entries(self, first: int = 0) -> Iterator[IndexEntry]:
        """Yield the entries from a number on."""
        return map(self.entry, range(first, self.segment.batches))

    def first(self, holds: Callable[[IndexEntry], bool]) -> int:
        """Return the number of the batch from which on a condition holds; for none, their count."""
        count = self.segment.batches
        tail = (count - 1) // _BLOCK * _BLOCK  # most readers are near the end
        low, high = (0, tail) if holds(self.entry(tail)) else (tail + 1, count)
        return bisect_left(range(count), True, low, high, key=lambda n: holds(self.entry(n)))

    def find(self, offset: int) -> int:
        """Return the number of the first batch that ends above an offset."""
        return 0 if offset <= self.segment.base else self.first(lambda entry: entry.end > offset)

    def batches(self, entries: Sequence[IndexEntry]) -> Iterator[bytes]:
        """Yield the batches of consecutive entries, at least one."""
        start = entries[0].at
        data = self._read(self._log, start, entries[-1].at + entries[-1].size - start)
        for entry in entries:
            batch = data[entry.at - start : entry.at - start + entry.size]
            if not is_intact(batch) or not _is_of(batch, entry):
                raise _damaged(self._log, f"the batch at offset {entry.base} fails its check")
            yield batch

    def batch(self, entry: IndexEntry) -> bytes:
        """Return the batch of an entry."""
        return next(self.batches([entry]))

    def cut(self, offset: int) -> Segment:
        """Return the segment, sealed, with only its batches below an offset: at least one."""
        count, old = self.find(offset), self.segment
        last = self.entry(count - 1)
        sizes = (last.at + last.size, count, last.records_before + last.records)
        times = (last.newest_ms, old.first_ms, last.appended_ms)
        return Segment(old.number, old.base, last.end, *sizes, *times, old.has_ids, True)

    def _read(self, name: str, at: int, size: int) -> bytes:
        try:
            return self._files.get(name).read_at(at, size)
        except OSError as error:
            if error.errno in (errno.ENOENT, errno.EIO):
                raise _damaged(name, str(error.strerror)) from error
            raise refusal(f"topics/{name}", error) from error


def _is_of(batch: bytes, entry: IndexEntry) -> bool:
    """Check the fields of a batch that its own CRC does not cover."""
    found = header(batch)
    return (found.base, found.size, found.epoch) == (entry.base, entry.size, entry.epoch)


def _damaged(name: str, why: str) -> Corrupt:
    return Corrupt(
        f"topics/{name} is damaged: {why}",
        remedy="Check the disk (dmesg, SMART). Other copies of the partition replace this one; "
        "without another, restore a backup or have the group skip the records.",
    )
