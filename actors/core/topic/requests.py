"""The requests that actors and API servers make about a partition, and their responses.

Send them to `/topic_router`, which finds the owner and retries during a takeover. `partition` is a
partition's id. A request fails with `NotFound` if the topic is deleted, and with `Unavailable` if
no owner responds within `TOPIC_REQUEST_S`. Only acknowledged records are visible.
"""

from __future__ import annotations

from typing import ClassVar, Final

import msgspec


class Producer(msgspec.Struct, frozen=True):
    """An idempotent Kafka producer, and the sequence number at which its batch begins."""

    id: int
    epoch: int
    sequence: int


class Produce(msgspec.Struct, frozen=True):
    """Append one batch, which the caller has checked and given an id (`batch.with_id`).

    A repeat of the id is answered like the first; with another fingerprint it fails with
    IdempotencyMismatch. It also fails with ReadOnly and Busy. After an AskTimeout it may be there.
    A repeat that `must_be_kept` is appended again if retention has removed the first batch.

    A batch can name the id of the batch that it comes `after`. It fails with Conflict if the
    partition remembers a later batch with the same fingerprint, or lacks that batch but remembers
    any with the same fingerprint. If the order `is_strict`, that batch must always be there.

    It fails with IdempotencyMismatch if this owner has appended a later epoch of its `producer`,
    and with Conflict if it begins a new epoch at a sequence number other than 0.
    """

    bulk: ClassVar[str] = "batch"
    partition: str
    batch: bytes
    must_be_kept: bool = False
    after: int = -1
    is_strict: bool = False
    producer: Producer | None = None


class Produced(msgspec.Struct, frozen=True):
    """The records are on a majority of disks, at the offsets from `base` up to `end`."""

    base: int
    end: int
    is_repeat: bool = False


class Fetch(msgspec.Struct, frozen=True):
    """Read from an offset, or from the start if that is higher; wait for a record if none is there.

    `max_bytes` is at most TOPIC_BATCH_BYTES, `wait_ms` at most TOPIC_WAIT_S. Ask with a timeout of
    `wait_ms` and TOPIC_REQUEST_S, or with none. It fails with Corrupt for a damaged record.

    A damaged copy asks the other copies directly, with `from_copy`. A copy that is damaged at the
    same offset answers with the end of its damage as `start`.
    """

    partition: str
    offset: int
    max_bytes: int
    wait_ms: int = 0
    from_copy: bool = False


class Fetched(msgspec.Struct, frozen=True):
    """Whole batches, of which the first may begin below the offset; the next read is at `next`.

    `start` and `end` are the partition's. Without batches `next` may still be above the offset:
    compaction and a restore leave offsets without records.
    """

    bulk: ClassVar[str] = "batches"
    batches: bytes
    next: int
    start: int
    end: int


class Describe(msgspec.Struct, frozen=True):
    """Ask how a partition is, and how far behind its end each of these offsets is."""

    partition: str
    offsets: tuple[int, ...] = ()


class Lag(msgspec.Struct, frozen=True):
    """The records from an offset on, and how long ago the first of them was appended."""

    records: int
    age_ms: int


class Described(msgspec.Struct, frozen=True):
    """`in_sync` are the nodes whose copies keep up, the owner among them.

    `damaged` has (node, offset, end) for each range that a copy has found damaged and not mended.
    `ends` has the durable end of each copy that the owner has heard from in its epoch.
    """

    start: int
    end: int
    records: int
    size_bytes: int
    in_sync: tuple[str, ...]
    lags: tuple[Lag, ...] = ()
    damaged: tuple[tuple[str, int, int], ...] = ()
    ends: dict[str, int] = {}


class OffsetAt(msgspec.Struct, frozen=True):
    """Ask for the first record with this timestamp or a later one."""

    partition: str
    timestamp_ms: int


class Located(msgspec.Struct, frozen=True):
    """The offset of the record; the partition's end when there is none.

    `removed_ms` is the newest timestamp below the partition's start, if the owner knows it.
    """

    offset: int
    removed_ms: int | None = None


Request = Produce | Fetch | Describe | OffsetAt
REQUEST_TYPES: Final = (Describe, Described, Fetch, Fetched, Located, OffsetAt, Produce, Produced)
