"""A segment: a file of plain batches, and an index with one entry for each batch.

    [base i64][end i64][at u32][size u32][records u32][records before u32][epoch i32]
    [max timestamp i64][max timestamp so far i64][appended i64][id i64][fingerprint i32][crc32c u32]

Both files only grow, so the data that a reader found through the catalog never changes. An index
entry that fails its CRC is reconstructed from its neighbours and its batch's header. If that fails
too, one *lost* entry covers the whole range, so that only reads of those offsets fail.
"""

from __future__ import annotations

import errno
import logging
import struct
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from itertools import groupby, takewhile
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.backends.disks.disk import refusal
from actors.backends.topic_log.catalog import INDEX_ENTRY_BYTES, Segment
from actors.backends.topic_log.crc import checked, with_crc
from actors.backends.topic_log.open_files import OpenFiles
from actors.core.topic.batch import HEADER_BYTES, Header, header, headers, is_intact
from actors.core.topic.damage import Damaged, offsets_text

_log: Final = logging.getLogger(__name__)
_ENTRY: Final = struct.Struct(">qqIIIIiqqqqi")
_BLOCK: Final = 512  # entries that are read at once
_MENDED: Final = 64  # bad entries in a row that are made up for: more than a page of 4 KiB has
_LOST: Final = -2  # the epoch of a lost entry, which no batch has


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
    last = _behind(old)
    for batch in headers(batches):
        assert last.end <= batch.base < batch.end, "offsets rise"
        entries.append(last := _following(last, batch, now_ms))
    assert last.at + last.size == old.size + len(batches), "batches are whole"
    return _with(partition, old, entries, batches)


def carried(
    partition: str, old: Segment, entry: IndexEntry, data: bytes
) -> tuple[Segment, tuple[Piece, Piece]]:
    """Like `extended`, for an entry of another segment and its bytes, which may be damaged."""
    moved = entry._replace(
        at=old.size,
        size=len(data),
        records_before=old.records,
        newest_ms=max(old.max_timestamp_ms, entry.max_timestamp_ms),
        appended_ms=max(old.last_ms, entry.appended_ms),
    )
    return _with(partition, old, [moved], data)


def _behind(segment: Segment) -> IndexEntry:
    """Return an empty entry at the end of a segment."""
    return _NONE._replace(
        base=segment.end,
        end=segment.end,
        at=segment.size,
        records_before=segment.records,
        newest_ms=segment.max_timestamp_ms,
        appended_ms=segment.last_ms,
    )


def _with(
    partition: str, old: Segment, entries: Sequence[IndexEntry], batches: bytes
) -> tuple[Segment, tuple[Piece, Piece]]:
    if not old.batches:
        old = Segment(old.number, base=entries[0].base, first_ms=entries[0].appended_ms)
    has_ids = old.has_ids or any(entry.id != -1 for entry in entries)
    log, index = old.names(partition)
    stored = b"".join([with_crc(_ENTRY.pack(*entry)) for entry in entries])
    return (
        _ending_with(old, entries[-1], batches=old.batches + len(entries), has_ids=has_ids),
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
    """Reads one segment, and checks all that it reads. Raises Damaged, StorageFailed."""

    def __init__(self, files: OpenFiles, partition: str, segment: Segment) -> None:
        self.segment = segment
        self._files = files
        self._log, self._index = segment.names(partition)
        self._block_first, self._block = -1, b""
        self._lost_numbers, self._lost = range(0), _NONE
        self._why = "the checksum does not match"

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
        if number in self._lost_numbers:
            return self._lost
        segment = self.segment
        first, stop = number, number + 1
        while first > 0 and not self._stored(first - 1):
            first -= 1
        while stop < segment.batches and not self._stored(stop):
            stop += 1
        entry = self.entry(first - 1) if first else _NONE
        after = self.entry(stop) if stop < segment.batches else _behind(segment)
        if stop - first > _MENDED:
            self._why = f"its index entries fail their checksums, starting at entry {first}"
            return self._lose(range(first, stop), entry, after)
        for each in range(first, number + 1):
            data = self._read(self._log, entry.at + entry.size, HEADER_BYTES)
            found = _following(entry, header(data.ljust(HEADER_BYTES, b"\0")), after.appended_ms)
            is_inside = HEADER_BYTES <= found.size <= after.at - found.at
            if not (is_inside and entry.end <= found.base < found.end <= after.base):
                self._why = f"entry {each} of its index and that entry's batch are both bad"
                return self._lose(range(each, stop), entry, after)
            entry = found
        _log.warning("topics/%s has a damaged entry; check the disk (dmesg, SMART)", self._index)
        return entry

    def _lose(self, numbers: range, before: IndexEntry, after: IndexEntry) -> IndexEntry:
        """Return the entry that stands for all batches between two others."""
        at, records_before = before.at + before.size, before.records_before + before.records
        place = (max(before.end, self.segment.base), after.base, at, after.at - at)
        records = (after.records_before - records_before, records_before)
        times = (after.newest_ms, after.newest_ms, after.appended_ms)
        self._lost_numbers, self._lost = (
            numbers,
            IndexEntry(*place, *records, _LOST, *times, -1, -1),
        )
        return self._lost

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

    def between(self, offset: int, end: int) -> Iterator[IndexEntry]:
        """Yield each entry of a range once. One that reaches beyond the range is cut, and lost."""
        entries = takewhile(lambda entry: entry.base < end, self.entries(self.find(offset)))
        for entry, _ in groupby(entries):
            base, stop = max(entry.base, offset), min(entry.end, end)
            if (base, stop) == (entry.base, entry.end):
                yield entry
            elif base < stop:
                records = min(entry.records, stop - base)
                yield entry._replace(base=base, end=stop, records=records, epoch=_LOST)

    def batches(self, entries: Sequence[IndexEntry]) -> Iterator[bytes]:
        """Yield the batches of consecutive entries, at least one."""
        if entries[0].epoch == _LOST:
            raise self._damaged(entries[0])
        start = entries[0].at
        data = self._read(self._log, start, entries[-1].at + entries[-1].size - start)
        for entry in entries:
            # One bad sector fails the whole read, so each batch then gets a read of its own.
            batch = data[entry.at - start : entry.at - start + entry.size] or self.unchecked(entry)
            if not _is_of(batch, entry):
                raise self._damaged(entry)
            yield batch

    def unchecked(self, entry: IndexEntry) -> bytes:
        """Return the bytes of an entry, as far as they can be read."""
        return self._read(self._log, entry.at, entry.size)

    def _damaged(self, first: IndexEntry) -> Damaged:
        """Return the error of a batch, and of the damaged batches that directly follow it."""
        why, end = self._why, min(first.end, self.segment.end)
        for entry in self.between(end, self.segment.end):
            if entry.epoch != _LOST and _is_of(self.unchecked(entry), entry):
                break
            end = entry.end
        where = offsets_text(first.base, end)
        return Damaged(f"topics/{self._log} is damaged at {where}: {why}", first.base, end)

    def batch(self, entry: IndexEntry) -> bytes:
        """Return the batch of an entry."""
        return next(self.batches([entry]))

    def cut(self, offset: int) -> Segment:
        """Return the segment, sealed, with only its batches below an offset: at least one."""
        count = self.find(offset)
        if count < self.segment.batches and (lost := self.entry(count)).base < offset:
            count = self.first(lambda entry: entry.end > lost.end)  # its offsets stay damaged
        last = self.entry(count - 1)
        last = last._replace(end=min(last.end, offset))
        return _ending_with(self.segment, last, batches=count, is_sealed=True)

    def _read(self, name: str, at: int, size: int) -> bytes:
        """Return no bytes where the file is missing or the disk can't read them."""
        try:
            return self._files.get(name).read_at(at, size)
        except OSError as error:
            if error.errno not in (errno.ENOENT, errno.EIO):
                raise refusal(f"topics/{name}", error) from error
            self._why = str(error.strerror)
            return b""


def _is_of(batch: bytes, entry: IndexEntry) -> bool:
    """Check a batch by its CRC, and the fields that the CRC does not cover by its entry."""
    if not is_intact(batch):
        return False
    found = header(batch)
    return (found.base, found.size, found.epoch) == (entry.base, entry.size, entry.epoch)
