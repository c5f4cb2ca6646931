"""Topics and the positions of their records as the API returns them."""

from __future__ import annotations

from typing import Final

import msgspec

from jobd.api.base.stamp import Stamp
from jobd.api.views.page import Page

FROM: Final = "X-JobD-From-Offset"
NEXT: Final = "X-JobD-Next-Offset"
START: Final = "X-JobD-Start-Offset"
END: Final = "X-JobD-End-Offset"
GAP: Final = "X-JobD-Gap"


class Placed(msgspec.Struct, frozen=True, gc=False):
    """The partition and offset of a record."""

    partition: int
    offset: int


class PlacedRecords(msgspec.Struct, frozen=True):
    """Where each record was stored, in the same order as the request."""

    items: list[Placed]


class PlacedBatch(msgspec.Struct, frozen=True):
    """Where a batch's records were stored: from `offset` up to but excluding `end`."""

    partition: int
    offset: int
    end: int


class TopicSettings(msgspec.Struct, frozen=True, kw_only=True):
    """A topic's settings. A null retention means unlimited.

    `id` distinguishes the topic from any deleted topic that had the same name.
    """

    name: str
    id: str
    revision: int
    created_at: Stamp
    partition_count: int
    retention_ms: int | None
    retention_bytes: int | None
    compact: bool
    allow_loops: bool


class TopicView(TopicSettings, frozen=True, kw_only=True):
    """A topic and its size. The totals leave out partitions that are `unavailable`.

    `lagging` counts the partitions with a replica that is not in sync, and `damaged` counts those
    with damage that has not been repaired yet.
    """

    records: int
    size_bytes: int
    unavailable: int
    lagging: int = 0
    damaged: int = 0


class TopicPage(Page[TopicView], frozen=True):
    """A page of topics, sorted by name."""


class DamageView(msgspec.Struct, frozen=True):
    """The replica on `node` can't read the offsets from `start` up to, but not including, `end`."""

    node: str
    start: int
    end: int


class PartitionView(msgspec.Struct, frozen=True, kw_only=True):
    """A partition, which holds the offsets from `start` up to but excluding `end`.

    `copies` lists the nodes that have a replica. Nodes are given by id. While the partition is not
    `available`, only `owner` and `copies` are known. `damaged` lists the damage that has been found
    on disk and not repaired yet. `replica_ends` has the end of each replica that the owner has
    heard from, by node.
    """

    partition: int
    owner: str
    copies: tuple[str, ...]
    available: bool
    in_sync: tuple[str, ...] = ()
    start: int | None = None
    end: int | None = None
    records: int | None = None
    size_bytes: int | None = None
    damaged: tuple[DamageView, ...] = ()
    replica_ends: dict[str, int] = {}


class TopicDetail(TopicView, frozen=True, kw_only=True):
    """A topic and its partitions."""

    partitions: list[PartitionView]
