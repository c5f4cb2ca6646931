"""The catalog of each replica's segments, and the changes to it that the journal stores.

Only the catalog defines a replica's contents. Bytes beyond a file's catalogued size are ignored.
"""

from __future__ import annotations

from typing import Final

import msgspec
from msgspec.structs import replace

from actors.core.topic.port import LogState

INDEX_ENTRY_BYTES: Final = 76


class Segment(msgspec.Struct, frozen=True, array_like=True):
    """A file of batches and its index. No `number` is used twice on a node.

    `first_ms` and `last_ms` are when it was appended to. One that `is_sealed` is never written.
    """

    number: int
    base: int = 0
    end: int = 0
    size: int = 0
    batches: int = 0
    records: int = 0
    max_timestamp_ms: int = -1
    first_ms: int = 0
    last_ms: int = 0
    has_ids: bool = False
    is_sealed: bool = False

    @property
    def disk_bytes(self) -> int:
        """The size of both files."""
        return self.size + self.batches * INDEX_ENTRY_BYTES

    def names(self, partition: str) -> tuple[str, str]:
        """Return the paths of the batches and of the index, below the directory of all topics."""
        stem = f"{partition}/{self.number:012d}"
        return f"{stem}.log", f"{stem}.index"


class Compacted(msgspec.Struct, frozen=True, array_like=True):
    """Keys are unique below `end`. `tombstone` is the offset and append time of the last there."""

    end: int = 0
    tombstone: tuple[int, int] | None = None


class Copy(msgspec.Struct, frozen=True, array_like=True):
    """A partition's log. Its segments are in the order of their offsets, and none is empty.

    `removed_ms` is the newest timestamp below the start, if this copy has removed those records.
    """

    state: LogState = LogState()
    segments: tuple[Segment, ...] = ()
    compacted: Compacted = Compacted()
    removed_ms: int | None = None


NO_COPY: Final = Copy()


class Change(msgspec.Struct, frozen=True, array_like=True):
    """The segments of `copy` replace those from `first` up to `stop`; None removes the copy."""

    partition: str
    copy: Copy | None
    first: int = 0
    stop: int = 0


class Extent(msgspec.Struct, frozen=True, array_like=True):
    """Bytes that were written to a file of a segment without a sync."""

    name: str
    at: int
    size: int
    crc: int


class Commit(msgspec.Struct, frozen=True, array_like=True):
    """An entry of the journal. The bytes of its extents follow it, in their order."""

    next_number: int
    changes: list[Change]
    extents: list[Extent] = []


def applied(copy: Copy, change: Change) -> tuple[Copy | None, list[Segment]]:
    """Return the copy after a change, and the segments that it no longer has."""
    new, old = change.copy, copy.segments
    if new is None:
        return None, list(old)
    segments = old[: change.first] + new.segments + old[change.stop :]
    expired = 0
    while expired < len(segments) and segments[expired].end <= new.state.start:
        expired += 1
    kept = {segment.number for segment in new.segments}
    replaced = [each for each in old[change.first : change.stop] if each.number not in kept]
    return replace(new, segments=segments[expired:]), [*replaced, *segments[:expired]]


def snapshot(copies: dict[str, Copy], next_number: int) -> Commit:
    """Return the commit that makes these copies out of none."""
    return Commit(next_number, [Change(partition, copy) for partition, copy in copies.items()])
