"""Replace segments of a replica with new ones while reads and writes continue."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from msgspec.structs import replace

from actors.backends.topic_log.catalog import NO_COPY, Change, Compacted, Copy, Segment
from actors.backends.topic_log.open_files import OpenFiles
from actors.backends.topic_log.segments import Piece, SegmentReader
from actors.backends.topic_log.store import Store
from actors.errors import Corrupt, ReadOnly


class Rewrite:
    """`left` are the segments that the caller relies on and has not replaced yet.

    A write can remove one of them at any time. Nothing is replaced after that.
    """

    def __init__(self, store: Store, files: OpenFiles, partition: str) -> None:
        self._store = store
        self.files = files
        self.partition = partition
        self.left: tuple[Segment, ...] = ()

    @property
    def copy(self) -> Copy:
        """The copy as it is now."""
        return self._store.copies.get(self.partition, NO_COPY)

    def reader(self, segment: Segment) -> SegmentReader:
        """Return a reader of one of its segments."""
        return SegmentReader(self.files, self.partition, segment)

    def seal(self, before: Copy, below: int) -> bool:
        """Take the segments that begin below an offset, and have appends go to a new one."""
        with self._store.drafting() as draft:
            copy = self.copy
            if copy.compacted != before.compacted or not copy.segments:
                return False
            last, count = copy.segments[-1], len(copy.segments)
            if last.base < below and not last.is_sealed:
                sealed = replace(copy, segments=(replace(last, is_sealed=True),))
                draft.change(Change(self.partition, sealed, count - 1, count))
            segments = draft.copy(self.partition).segments
            self.left = tuple([segment for segment in segments if segment.base < below])
        return True

    def write(self, pieces: Iterable[Piece]) -> None:
        """Write to the files of the new segment. Raises OSError."""
        for name, at, data in pieces:
            self.files.get(name, is_new=at == 0).write_at(at, data)

    def replace(
        self,
        count: int,
        fill: Callable[[Segment], Segment],
        compacted: Callable[[Copy], Compacted],
    ) -> bool:
        """Replace the first `count` segments that are left with the one that `fill` writes.

        The new segment is synced before one commit swaps it in. Raises Corrupt, ReadOnly.
        """
        new = self._store.new_segment()
        names = new.names(self.partition)
        try:
            with self._store.guarded():
                new = replace(fill(new), is_sealed=True)
                self._store.sync(names)
            with self._store.drafting() as draft:
                copy, first = self.copy, self.place()
                if first is not None:
                    self.left = self.left[count:]
                    segments = (new,) if new.batches else ()
                    put = replace(copy, segments=segments, compacted=compacted(copy))
                    draft.change(Change(self.partition, put, first, first + count))
        except (Corrupt, ReadOnly):
            self._store.discard(names)
            raise
        finally:
            self.files.close()  # or their room would not be freed
        if first is None:
            self._store.discard(names)
        return first is not None

    def place(self) -> int | None:
        """Return where in the copy the segments that are left begin; None if they have changed."""
        segments = self.copy.segments
        if self.left[0] not in segments:
            return None
        first = segments.index(self.left[0])
        return first if segments[first : first + len(self.left)] == self.left else None
