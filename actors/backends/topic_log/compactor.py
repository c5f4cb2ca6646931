"""Runs a pass of compaction while the copy is written and read."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from msgspec.structs import replace

from actors.backends.topic_log.catalog import NO_COPY, Change, Copy, Segment
from actors.backends.topic_log.compaction import Pass, groups
from actors.backends.topic_log.open_files import OpenFiles
from actors.backends.topic_log.reads import CopyReader
from actors.backends.topic_log.segments import SegmentReader, extended
from actors.backends.topic_log.store import Store
from actors.errors import Corrupt, ReadOnly

__all__ = ["Compactor"]


class Compactor:
    """One pass over one copy. It gives up when a write removes a segment that it still needs.

    `tidy` is called between segments, so that a long pass holds up no other upkeep.
    """

    def __init__(
        self, store: Store, files: OpenFiles, partition: str, tidy: Callable[[], None]
    ) -> None:
        self._store = store
        self._files = files
        self._partition = partition
        self._tidy = tidy
        self._left: tuple[Segment, ...] = ()  # what the pass relies on and has not replaced

    def run(self, below: int, tombstones_below: int, since_ms: int, segment_bytes: int) -> None:
        """Compact, if that is due. Raises Corrupt, ReadOnly, StorageFailed."""
        copy = self._copy()
        pass_ = Pass(copy, below, tombstones_below, since_ms)
        new = CopyReader(self._files, self._partition, copy).backlog(pass_.end, below)
        if not pass_.is_due(*new) or not self._seal(copy, below):
            return
        for segment in self._left:
            if segment.end > pass_.end:
                if not pass_.learn(self._reader(segment)):
                    break
                if not self._may_go_on():
                    return
        self._left = tuple([segment for segment in self._left if segment.base < pass_.end])
        for group in groups(self._left, segment_bytes):
            if not self._may_go_on() or not self._replace(group, pass_):
                return
        self._tidy()

    def _seal(self, before: Copy, below: int) -> bool:
        """Take the segments for the pass, and have appends go to a new one."""
        with self._store.drafting() as draft:
            copy = self._copy()
            if copy.compacted != before.compacted or not copy.segments:
                return False
            last, count = copy.segments[-1], len(copy.segments)
            if last.base < below and not last.is_sealed:
                sealed = replace(copy, segments=(replace(last, is_sealed=True),))
                draft.change(Change(self._partition, sealed, count - 1, count))
            self._left = draft.copy(self._partition).segments
            self._left = tuple([segment for segment in self._left if segment.base < below])
        return True

    def _replace(self, group: Sequence[Segment], pass_: Pass) -> bool:
        """Put one new segment in the place of the first that are left."""
        new = self._store.new_segment()
        names = new.names(self._partition)
        try:
            with self._store.guarded():
                new = self._rewritten(group, pass_, new)
                self._store.sync(names)
            with self._store.drafting() as draft:
                copy, first = self._copy(), self._place()
                if first is not None:
                    self._left = self._left[len(group) :]
                    compacted = copy.compacted if self._left else pass_.compacted
                    put = Copy(copy.state, (new,) if new.batches else (), compacted)
                    draft.change(Change(self._partition, put, first, first + len(group)))
        except (Corrupt, ReadOnly):
            self._store.discard(names)
            raise
        finally:
            self._files.close()  # or their room would not be freed
        if first is None:
            self._store.discard(names)
        return first is not None

    def _rewritten(self, group: Sequence[Segment], pass_: Pass, new: Segment) -> Segment:
        for segment in group:
            for batch, appended_ms in pass_.filtered(self._reader(segment)):
                new, pieces = extended(self._partition, new, batch, appended_ms)
                for name, at, data in pieces:
                    self._files.get(name, is_new=at == 0).write_at(at, data)
        return replace(new, is_sealed=True)

    def _may_go_on(self) -> bool:
        self._tidy()
        return self._place() is not None

    def _place(self) -> int | None:
        """Return where in the copy the segments that are left begin; None if they have changed."""
        segments = self._copy().segments
        if self._left[0] not in segments:
            return None
        first = segments.index(self._left[0])
        return first if segments[first : first + len(self._left)] == self._left else None

    def _copy(self) -> Copy:
        return self._store.copies.get(self._partition, NO_COPY)

    def _reader(self, segment: Segment) -> SegmentReader:
        return SegmentReader(self._files, self._partition, segment)
