"""A segment: a file of plain batches, and an index with one entry for each batch.

    [base i64][end i64][at u32][size u32][records u32][records before u32][epoch i32]
    [max timestamp i64][max timestamp so far i64][appended i64][id i64][fingerprint i32][crc32c u32]

Both files only grow, so what a reader has found in the catalog stays as it is. An entry that
fails its CRC is worked out from its neighbours and the header of its batch.
"""

from __future__ import annotations

import errno
import logging
import struct
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.backends.disk import refusal
from actors.backends.topic_log.catalog import INDEX_ENTRY_BYTES, Segment
from actors.backends.topic_log.crc import checked, with_crc
from actors.backends.topic_log.open_files import OpenFiles
from actors.core.topic.batch import HEADER_BYTES, Header, header, headers, is_intact
from actors.errors import Corrupt

__all__ = ["IndexEntry", "Piece", "SegmentReader", "extended"]

_log: Final = logging.getLogger(__name__)
_ENTRY: Final = struct.Struct(">qqIIIIiqqqqi")
_BLOCK: Final = 512  # entries that are read at once
_MENDED: Final = 64  # bad entries in a row that are made up for: more than a page of 4 KiB has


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


_NONE: Final = IndexEntry(0, 0, 0, 0, 0, 0, 0, -1, -1, 0, -1, -1)  # what is before the first


class Piece(NamedTuple):
    """Bytes to write to a file."""

    name: str
    at: int
    data: bytes


def extended(
    partition: str, old: Segment, batches: bytes, now_ms: int
) -> tuple[Segment, tuple[Piece, Piece]]:
    """Return a segment with more batches, and what to write to its files."""
    now_ms = max(now_ms, old.last_ms)
    entries = []
    last = _NONE._replace(
        end=old.end, at=old.size, records_before=old.records, newest_ms=old.max_timestamp_ms
    )
    for batch in headers(batches):
        assert last.end <= batch.base < batch.end, "offsets rise"
        entries.append(last := _following(last, batch, now_ms))
    assert last.at + last.size == old.size + len(batches), "batches are whole"
    if not old.batches:
        old = Segment(old.number, base=entries[0].base, first_ms=now_ms)
    has_ids = old.has_ids or any(entry.id != -1 for entry in entries)
    log, index = old.names(partition)
    stored = b"".join([with_crc(_ENTRY.pack(*entry)) for entry in entries])
    return (
        _ending_with(old, last, batches=old.batches + len(entries), has_ids=has_ids),
        (Piece(log, old.size, batches), Piece(index, old.batches * INDEX_ENTRY_BYTES, stored)),
    )


def _following(last: IndexEntry, batch: Header, appended_ms: int) -> IndexEntry:
    """Return the entry of the batch behind another."""
    place = (batch.base, batch.end, last.at + last.size, batch.size)
    records = (batch.count, last.records_before + last.records)
    times = (batch.max_timestamp_ms, max(last.newest_ms, batch.max_timestamp_ms), appended_ms)
    return IndexEntry(*place, *records, batch.epoch, *times, batch.id, batch.fingerprint)


def _ending_with(segment: Segment, last: IndexEntry, **changes: int) -> Segment:
    return replace(
        segment,
        end=last.end,
        size=last.at + last.size,
        records=last.records_before + last.records,
        max_timestamp_ms=last.newest_ms,
        last_ms=last.appended_ms,
        **changes,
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
        return self._stored(number) or self._mended(number)

    def _stored(self, number: int) -> IndexEntry | None:
        first = number - number % _BLOCK
        if first != self._block_first:
            size = min(_BLOCK, self.segment.batches - first) * INDEX_ENTRY_BYTES
            self._block = self._read(self._index, first * INDEX_ENTRY_BYTES, size)
            self._block_first = first
        at = (number - first) * INDEX_ENTRY_BYTES
        data = checked(self._block[at : at + INDEX_ENTRY_BYTES], _ENTRY.size)
        return IndexEntry._make(_ENTRY.unpack(data)) if data else None

    def _mended(self, number: int) -> IndexEntry:
        """Its batch counts as appended with the next good one, so retention takes it no earlier."""
        segment = self.segment
        first, stop = number, number + 1
        while first > 0 and stop - first <= _MENDED and not self._stored(first - 1):
            first -= 1
        while stop < segment.batches and stop - first <= _MENDED and not self._stored(stop):
            stop += 1
        if stop - first > _MENDED:
            raise _damaged(self._index, f"the entries from {first} on fail their CRC")
        entry = self.entry(first - 1) if first else _NONE
        appended_ms = self.entry(stop).appended_ms if stop < segment.batches else segment.last_ms
        for _ in range(first, number + 1):
            data = self._read(self._log, entry.at + entry.size, HEADER_BYTES)
            end = entry.end
            entry = _following(entry, header(data.ljust(HEADER_BYTES, b"\0")), appended_ms)
            is_inside = HEADER_BYTES <= entry.size <= segment.size - entry.at
            if not (is_inside and end <= entry.base < entry.end <= segment.end):
                raise _damaged(self._index, f"entry {number} and its batch are both bad")
        _log.warning("topics/%s has a damaged entry; check the disk (dmesg, SMART)", self._index)
        return entry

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
        count = self.find(offset)
        return _ending_with(self.segment, self.entry(count - 1), batches=count, is_sealed=True)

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
