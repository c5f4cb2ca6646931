"""The storage port for topics: the logs of this node's partition replicas."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple, Protocol

import msgspec

EpochStart = tuple[int, int]  # an epoch, and the offset at which its owner began to append


class LogState(msgspec.Struct, frozen=True, array_like=True):
    """What a copy has: the offsets from `start` up to `end`, some of which may have no record.

    It takes nothing from an epoch below `promised`. The last of `epochs` is the epoch of the log,
    also while that epoch has no record. A copy that `is_whole` has never lost what it had taken.
    """

    promised: int = 0
    epochs: tuple[EpochStart, ...] = ()
    start: int = 0
    end: int = 0
    is_whole: bool = False


class Write(msgspec.Struct, frozen=True):
    """One atomic change of a copy, which makes the copy if there is none.

    The records from the offset `base` on are removed, `batches` are appended, the records below
    `state.start` are removed, and the copy has `state`. `base` is never inside a batch. It is above
    the old end when offsets are skipped. The batches have their offsets, from `base` on and below
    `state.end`, with or without gaps.
    """

    partition: str
    state: LogState
    base: int
    batches: bytes = b""


class Slice(NamedTuple):
    """Whole batches. The first may begin below the offset that was asked for.

    No record between that offset and `end` is missing, so the next read begins at `end`.
    """

    batches: bytes
    end: int


class Backlog(NamedTuple):
    """How many records there are in a range, and when the first was appended; 0 without one."""

    records: int
    oldest_ms: int


class TopicLog(Protocol):
    """All copies of this node. Calls block.

    Three threads use it at once: one calls what changes a copy, one reads, and one calls `tidy`,
    `compact` and `mend`. Any may call `checkpoint`. A partition without a copy reads as empty.
    """

    def partitions(self) -> list[str]:
        """Return the partitions that have a copy here."""

    def state(self, partition: str) -> LogState:
        """Return the durable state of a copy; the default for none, or for a damaged one."""

    # -- changes

    def write(self, writes: Sequence[Write], now_ms: int) -> None:
        """Make the writes durable, in their order, with one fdatasync. Ages count from `now_ms`.

        Raises ReadOnly, with nothing written, when there is no room for their batches;
        StorageFailed, after which the log must not be used.
        """

    def remove(self, partition: str) -> None:
        """Remove a copy durably; again is safe. It needs no room. Raises StorageFailed."""

    def has_room(self) -> bool:
        """Return whether topics are within their share of a disk that is not full. Never blocks."""

    def is_disk_full(self) -> bool:
        """Return whether the disk is nearly full, whatever has filled it. It never blocks."""

    # -- reads

    def read(self, partition: str, offset: int, end: int, max_bytes: int) -> Slice:
        """Return the batches with the offsets from `offset` up to `end`, each checked.

        They take at most `max_bytes`, but there is at least one if the range has a record. They end
        before a damaged batch. Raises Damaged at one; NotFound when `offset` is below the start.
        """

    def offset_at(self, partition: str, timestamp_ms: int, end: int) -> int:
        """Return the offset of the first record with this timestamp or a later one, else `end`."""

    def removed_ms(self, partition: str) -> int | None:
        """Return the newest timestamp among the removed records, if this copy has removed them."""

    def backlog(self, partition: str, offset: int, end: int) -> Backlog:
        """Count the records from `offset` up to `end`."""

    def size_bytes(self, partition: str) -> int:
        """Return what a copy takes on disk. It never blocks."""

    def recent_ids(self, partition: str, count: int) -> list[tuple[int, int, int, int]]:
        """Return (id, fingerprint, base offset, end) of the last batches with an id, in order."""

    def retained_from(self, partition: str, since_ms: int, most_bytes: int) -> int:
        """Return the start that retention asks for, which is the start of a batch or the end.

        Below it are only records that were appended before `since_ms`, or are beyond `most_bytes`
        from the end; 0 has no limit.
        """

    # -- upkeep

    @property
    def is_used(self) -> bool:
        """Whether this node has ever had a copy. Until then, there is nothing to tidy."""

    def tidy(self) -> None:
        """Sync the segments, so that the journal may be reused, and free what was removed."""

    def compact(self, partition: str, below: int, tombstones_below: int, since_ms: int) -> int:
        """Keep the last record of each key among those below an offset, if that is worth a pass.

        One with a key and no value goes too, if it is below `tombstones_below` and was appended
        before `since_ms`. Offsets and the bounds of batches stay; a batch that loses all its
        records goes, with its id. Return the offset below which the copy is compacted. Raises
        Damaged, ReadOnly.
        """

    def mend(self, partition: str, offset: int, end: int, batches: bytes) -> int:
        """Replace the batches from `offset` up to `end` with another copy's; ignore later ones.

        It may replace only the beginning of the range, and returns the offset that it has reached.
        Raises Corrupt if the new batches fail their check, and ReadOnly. Nothing has changed then.
        """

    def checkpoint(self, dest: Path) -> None:
        """Write a copy of all that was written before the call, which opens as a topic log.

        It writes nothing when there is no copy.
        """

    def close(self) -> None:
        """Release the files."""
