"""The on-disk implementation of `TopicLog`, whose contract is in `actors/core/topic/port.py`."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import partial
from operator import attrgetter
from pathlib import Path
from typing import NamedTuple, Self

from msgspec.structs import replace

from actors import limits
from actors.backends.disks.disk import Disk, disk_usage, refusing
from actors.backends.disks.file_copy import link
from actors.backends.topic_log.catalog import NO_COPY, Change, Compacted, Copy, Segment, snapshot
from actors.backends.topic_log.compactor import Compactor
from actors.backends.topic_log.journal import Journal, encode_entry
from actors.backends.topic_log.mend import mend
from actors.backends.topic_log.open_files import OpenFiles
from actors.backends.topic_log.reads import CopyReader
from actors.backends.topic_log.rewrite import Rewrite
from actors.backends.topic_log.segments import SegmentReader, extended
from actors.backends.topic_log.share import Share
from actors.backends.topic_log.store import Draft, Store
from actors.core.disk.usage import DiskUsage
from actors.core.topic.port import Backlog, LogState, Slice, Write
from actors.errors import ReadOnly, StorageFailed


class Sizes(NamedTuple):
    """The bounds of files, which tests make small."""

    segment_bytes: int = limits.TOPIC_SEGMENT_BYTES
    journal_bytes: int = limits.TOPIC_JOURNAL_BYTES


class TopicFiles:
    """A TopicLog in a directory of its own, which is made by the first write."""

    def __init__(self, store: Store, share: Share, segment_bytes: int) -> None:
        self._store = store
        self._share = share
        self._segment_bytes = segment_bytes

    @classmethod
    def open(
        cls,
        directory: Path,
        disk: Disk | None = None,
        *,
        sizes: Sizes | None = None,
        usage: Callable[[Path], DiskUsage] = disk_usage,
    ) -> Self:
        """Open and recover the log. Raises DataDirectory (too new), ReadOnly, StorageFailed."""
        sizes = sizes or Sizes()
        store = Store(directory, disk or Disk(), sizes.journal_bytes)
        log = cls(store, Share(partial(usage, directory)), sizes.segment_bytes)
        try:
            store.open()
            log._look_at_disk()
        except BaseException:
            store.close()
            raise
        return log

    def partitions(self) -> list[str]:
        """Return the partitions that have a copy here."""
        return sorted(self._store.copies)

    def state(self, partition: str) -> LogState:
        """Return the durable state of a copy."""
        return self._copy(partition).state

    def _copy(self, partition: str) -> Copy:
        return self._store.copies.get(partition, NO_COPY)

    # -- changes

    def write(self, writes: Sequence[Write], now_ms: int) -> None:
        """Make the writes durable with one fdatasync. Raises ReadOnly, StorageFailed."""
        if not writes:
            return
        size = sum(len(write.batches) for write in writes)
        if size and self._share.is_disk_full:
            raise ReadOnly(
                "the disk's free space is below storage.min_free",
                remedy="Free space, or lower a topic's retention; writes resume by themselves.",
            )
        with self._store.drafting() as draft:
            for write in writes:
                draft.change(self._change(draft, write, now_ms))
        self._share.add(size)

    def _change(self, draft: Draft, write: Write, now_ms: int) -> Change:
        """Write the batches to a segment, and return the change that makes them the copy's."""
        partition, state = write.partition, write.state
        copy = draft.copy(partition)
        old, cut = copy.segments, min(write.base, state.end)
        first = bisect_right(old, cut, key=attrgetter("end")) if cut > copy.state.start else 0
        put: list[Segment] = []
        if first < len(old) and max(old[first].base, copy.state.start) < cut:
            put.append(SegmentReader(draft.files, partition, old[first]).cut(cut))
        if write.batches:
            if first == len(old) > 0 and self._takes_more(old[-1], state.start, now_ms):
                first, last = first - 1, old[-1]
            else:
                last = self._store.new_segment()
            last, pieces = extended(partition, last, write.batches, now_ms)
            assert last.end <= state.end, "the batches are below the end"
            put.append(last)
            for piece in pieces:
                draft.write(piece)
        compacted = copy.compacted if cut >= copy.compacted.end else Compacted()
        removed_ms = copy.removed_ms
        if state.start > copy.state.start:
            removed_ms = CopyReader(draft.files, partition, copy).newest_below(state.start)
        return Change(partition, Copy(state, tuple(put), compacted, removed_ms), first, len(old))

    def _takes_more(self, segment: Segment, start: int, now_ms: int) -> bool:
        """A segment with expired records takes no new ones, so that it can be deleted soon."""
        return (
            not segment.is_sealed
            and segment.base >= start
            and segment.size < self._segment_bytes
            and segment.batches < limits.TOPIC_SEGMENT_BATCHES
            and abs(now_ms - segment.first_ms) < limits.TOPIC_SEGMENT_S * 1000
        )

    def remove(self, partition: str) -> None:
        """Remove a copy durably; the next `tidy` frees its files. Raises StorageFailed."""
        if partition in self._store.copies:
            with self._store.drafting() as draft:
                draft.change(Change(partition, None))

    def has_room(self) -> bool:
        """Return whether topics are within their share of the disk."""
        return self._share.has_room

    def is_disk_full(self) -> bool:
        """Return whether the disk's free space is down to its floor."""
        return self._share.is_disk_full

    # -- reads

    @contextmanager
    def _reader(self, partition: str) -> Iterator[CopyReader]:
        with self._store.reading:
            yield CopyReader(self._store.read_files, partition, self._copy(partition))

    def read(self, partition: str, offset: int, end: int, max_bytes: int) -> Slice:
        """Return the batches of a range, each checked. Raises Damaged, NotFound."""
        with self._reader(partition) as reader:
            return reader.read(offset, end, max_bytes)

    def offset_at(self, partition: str, timestamp_ms: int, end: int) -> int:
        """Return the offset of the first record with this timestamp or a later one, else `end`."""
        with self._reader(partition) as reader:
            return reader.offset_at(timestamp_ms, end)

    def removed_ms(self, partition: str) -> int | None:
        """Return the newest timestamp among the removed records, if this copy knows it."""
        return self._copy(partition).removed_ms

    def backlog(self, partition: str, offset: int, end: int) -> Backlog:
        """Count the records from `offset` up to `end`."""
        with self._reader(partition) as reader:
            return reader.backlog(offset, end)

    def size_bytes(self, partition: str) -> int:
        """Return the size of a copy's segments and indexes."""
        return sum(segment.disk_bytes for segment in self._copy(partition).segments)

    def recent_ids(self, partition: str, count: int) -> list[tuple[int, int, int, int]]:
        """Return (id, fingerprint, base offset, end) of the last batches with an id, in order."""
        with self._reader(partition) as reader:
            return reader.recent_ids(count)

    def retained_from(self, partition: str, since_ms: int, most_bytes: int) -> int:
        """Return the start that retention asks for."""
        with self._reader(partition) as reader:
            return reader.retained_from(since_ms, most_bytes)

    # -- upkeep

    @property
    def is_used(self) -> bool:
        """Whether this node has ever had a copy."""
        return self._store.is_used

    def tidy(self) -> None:
        """Free what was removed, sync segments, and look at the disk. Raises StorageFailed."""
        if self._store.is_used:
            self._store.free()
            with suppress(ReadOnly):  # the journal keeps what it has, and the next call tries again
                self._store.settle()
            self._look_at_disk()

    def _look_at_disk(self) -> None:
        if self._store.is_used:
            with self._store.guarded():
                self._share.look(self._store.disk_bytes())

    def compact(self, partition: str, below: int, tombstones_below: int, since_ms: int) -> int:
        """Keep the last record of each key below an offset. Raises Damaged, ReadOnly."""
        with self._rewrite(partition) as rewrite:
            compactor = Compactor(rewrite, self.tidy)
            compactor.run(below, tombstones_below, since_ms, self._segment_bytes)
            return rewrite.copy.compacted.end

    def mend(self, partition: str, offset: int, end: int, batches: bytes) -> int:
        """Replace damaged batches with those of another copy. Raises Corrupt, ReadOnly."""
        with self._rewrite(partition) as rewrite:
            return mend(rewrite, offset, end, batches)

    @contextmanager
    def _rewrite(self, partition: str) -> Iterator[Rewrite]:
        with closing(OpenFiles(self._store.directory, self._store.disk)) as files:
            yield Rewrite(self._store, files, partition)

    def checkpoint(self, dest: Path) -> None:
        """Link every segment into a new directory, as sealed. Raises ReadOnly, StorageFailed."""
        store = self._store
        with store.freeing, refusing(f"can't copy the topics to {dest}"):
            with store.writing:
                copies, next_number = dict(store.copies), store.next_number
            if not copies:
                return
            dest.mkdir(mode=0o700, parents=True, exist_ok=True)
            for partition, copy in copies.items():
                for name in [name for each in copy.segments for name in each.names(partition)]:
                    link(store.directory / name, dest / name)
                sealed = [replace(segment, is_sealed=True) for segment in copy.segments]
                copies[partition] = replace(copy, segments=tuple(sealed))
            with closing(Journal(dest, Disk())) as journal:
                journal.create(encode_entry(snapshot(copies, next_number)))

    def close(self) -> None:
        """Sync the segments, so that the next start has nothing to replay; release the files."""
        with suppress(ReadOnly, StorageFailed):  # the journal has everything
            if self._store.is_used:
                self._store.settle(at_once=True)
        self._store.close()
