"""Read from one replica. The catalog locates the segment, and its index locates the batch."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from operator import attrgetter

from actors.backends.topic_log.catalog import Copy, Segment
from actors.backends.topic_log.open_files import OpenFiles
from actors.backends.topic_log.segments import IndexEntry, SegmentReader
from actors.core.topic.batch import decode, header
from actors.core.topic.port import Backlog, Slice
from actors.errors import Corrupt, NotFound


class CopyReader:
    """Answers the reads of `TopicLog` for a copy as it was at one moment."""

    def __init__(self, files: OpenFiles, partition: str, copy: Copy) -> None:
        self._files = files
        self._partition = partition
        self._segments = copy.segments
        self._start, self._end = copy.state.start, copy.state.end
        self._removed_ms = copy.removed_ms

    def read(self, offset: int, end: int, max_bytes: int) -> Slice:
        """Return batches. Those before a damaged one are returned, and the next read fails."""
        if offset < self._start:
            raise NotFound(
                f"partition {self._partition} begins at offset {self._start}, not {offset}",
                remedy="retention has removed the record: read from the start",
            )
        end = min(end, self._end)
        if offset >= end:
            return Slice(b"", offset)
        found: list[bytes] = []
        try:
            is_all = self._collect(found, offset, end, max_bytes)
        except Corrupt:
            if not found:
                raise
            is_all = False
        return Slice(b"".join(found), end if is_all else min(end, header(found[-1]).end))

    def _collect(self, found: list[bytes], offset: int, end: int, room: int) -> bool:
        """Add the batches that fit, and return whether these are all of the range."""
        for segment in self._between(offset, end):
            reader = self._reader(segment)
            entries: list[IndexEntry] = []
            is_full = False
            for entry in reader.entries(reader.find(offset)):
                if entry.base >= end:
                    break
                room -= entry.size
                if is_full := room < 0 and bool(found or entries):
                    break
                entries.append(entry)
            if entries:
                found += reader.batches(entries)
            if is_full:
                return False
        return True

    def offset_at(self, timestamp_ms: int, end: int) -> int:
        """Return the offset of the first record with this timestamp or a later one, else `end`."""
        for segment in self._between(self._start, end):
            if segment.max_timestamp_ms < timestamp_ms:
                continue
            reader = self._reader(segment)
            first = reader.first(lambda entry: entry.newest_ms >= timestamp_ms)
            for entry in reader.entries(max(first, reader.find(self._start))):
                if entry.max_timestamp_ms >= timestamp_ms:
                    for record in decode(reader.batch(entry), self._start):
                        if record.timestamp_ms >= timestamp_ms:
                            return min(record.offset, end)
        return end

    def newest_below(self, offset: int) -> int | None:
        """Return the newest timestamp below an offset, or None if the copy hasn't got that far."""
        if offset > self._end:
            return None
        times_ms = [] if self._removed_ms is None else [self._removed_ms]
        for segment in self._between(self._start, offset):
            if segment.end <= offset:
                times_ms.append(segment.max_timestamp_ms)
            elif first_kept := (reader := self._reader(segment)).find(offset):
                times_ms.append(reader.entry(first_kept - 1).newest_ms)
        return max(times_ms, default=None)

    def backlog(self, offset: int, end: int) -> Backlog:
        """Count the records of a range."""
        offset = max(offset, self._start)
        records = oldest_ms = 0
        for segment in self._between(offset, end):
            if records and segment.end <= end:
                records += segment.records
                continue
            reader = self._reader(segment)
            skipped = _records_below(reader, offset)
            count = _records_below(reader, end) - skipped
            if count and not records:
                oldest_ms = _entry_of_record(reader, skipped).appended_ms
            records += count
        return Backlog(records, oldest_ms)

    def recent_ids(self, count: int) -> list[tuple[int, int, int, int]]:
        """Return (id, fingerprint, base offset, end) of the last batches with an id, in order."""
        last = islice(self._with_ids_backwards(), count)
        return [(entry.id, entry.fingerprint, entry.base, entry.end) for entry in last][::-1]

    def _with_ids_backwards(self) -> Iterator[IndexEntry]:
        for segment in reversed(self._segments):
            if segment.has_ids:
                for entry in map(self._reader(segment).entry, reversed(range(segment.batches))):
                    if entry.end <= self._start:
                        return
                    if entry.id != -1:
                        yield entry

    def retained_from(self, since_ms: int, most_bytes: int) -> int:
        """Return the start that retention asks for; the present one if no record is to go."""
        excess = sum(segment.size for segment in self._segments) - most_bytes if most_bytes else 0
        for place, segment in enumerate(self._segments):
            if segment.last_ms >= since_ms and segment.size > excess:
                if segment.first_ms >= since_ms and excess <= 0:
                    return segment.base if place else self._start
                reader = self._reader(segment)
                first = _first_retained(reader, since_ms, excess)
                is_moved = reader.entry(first - 1).end > self._start if first else place > 0
                return reader.entry(first).base if is_moved else self._start
            excess -= segment.size
        return self._end if self._segments else self._start

    def _between(self, offset: int, end: int) -> Iterator[Segment]:
        """Yield the segments that have offsets of a range."""
        first = bisect_right(self._segments, offset, key=attrgetter("end"))
        for segment in islice(self._segments, first, None):
            if max(segment.base, offset) >= end:
                return
            yield segment

    def _reader(self, segment: Segment) -> SegmentReader:
        return SegmentReader(self._files, self._partition, segment)


def _records_below(reader: SegmentReader, offset: int) -> int:
    if offset >= reader.segment.end:
        return reader.segment.records
    entry = reader.entry(reader.find(offset))
    inside = max(0, offset - entry.base)
    if inside and entry.records < entry.end - entry.base:  # compaction has left gaps in it
        inside = min(inside, entry.records - 1)  # the estimate for a damaged batch
        with suppress(Corrupt):
            inside = entry.records - len(decode(reader.batch(entry), offset))
    return entry.records_before + inside


def _entry_of_record(reader: SegmentReader, number: int) -> IndexEntry:
    return reader.entry(reader.first(lambda entry: entry.records_before + entry.records > number))


def _first_retained(reader: SegmentReader, since_ms: int, excess: int) -> int:
    return reader.first(lambda e: e.appended_ms >= since_ms and e.at + e.size > excess)
