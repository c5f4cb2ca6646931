"""Consumer groups as the API returns them."""

from __future__ import annotations

from typing import Literal

import msgspec

from jobd.api.base.stamp import Stamp
from jobd.api.views.page import Page


class GroupView(msgspec.Struct, frozen=True):
    """A consumer group. Its lag is null while any partition is unavailable.

    For a group of clients, `state` is `empty`, `rebalancing` or `stable`. For a group of jobs, it
    is `idle`, `running`, `waiting` (none of its jobs has started) or `paused` (a partition or the
    `trigger` is paused). A group without a trigger starts no jobs. `expired` counts the offsets
    that retention deleted before the group reached them, and `expired_at` is when that was last
    detected.
    """

    name: str
    topic: str
    kind: Literal["jobs", "clients"]
    state: str
    generation: int
    member_count: int
    lag_records: int | None
    lag_seconds: float | None
    expired: int
    expired_at: Stamp | None
    created_at: Stamp
    trigger: str | None


class MemberView(msgspec.Struct, frozen=True):
    """A client in a consumer group, and the partitions it reads, must give up or is waiting for."""

    id: str
    node: str
    timeout_ms: int
    partitions: list[int]
    giving_up: list[int]
    waiting_for: list[int]


class CursorView(msgspec.Struct, frozen=True):
    """A consumer group's position in a partition.

    `offset` is the next offset to process, and `member` or `job` is processing the partition.
    `paused` gives the reason if no jobs are being started.
    """

    partition: int
    offset: int
    start: int | None
    end: int | None
    lag_records: int | None
    lag_seconds: float | None
    expired: int
    member: str | None
    job: str | None
    paused: str | None
    updated_at: Stamp | None


class GroupDetail(GroupView, frozen=True):
    """A consumer group with its members, its offsets, and the dead letters that await a redrive."""

    members: list[MemberView]
    partitions: list[CursorView]
    dead_letters: int = 0


class GroupPage(Page[GroupView], frozen=True):
    """A page of a topic's consumer groups, sorted by name."""


class CursorMove(msgspec.Struct, frozen=True):
    """A group's offset in a partition before and after a change. A new group has no `before`."""

    partition: int
    before: int | None
    after: int


class GroupMoved(msgspec.Struct, frozen=True):
    """The changes that a reset or a skip made, or would make if `dry_run` is true."""

    dry_run: bool
    created: bool
    partitions: list[CursorMove]


class Share(msgspec.Struct, frozen=True):
    """A partition that a member may read, and its committed `offset`.

    If `since` differs from the previous response, the member must restart from that offset.
    """

    partition: int
    offset: int
    since: int


class Assignment(msgspec.Struct, frozen=True):
    """The partitions that a member may read.

    The member must stop reading the partitions in `giving_up` and commit their offsets before it
    sends this `generation` in a heartbeat.
    """

    generation: int
    partitions: list[Share]
    giving_up: list[int]
    topic_id: str


class Redriven(msgspec.Struct, frozen=True):
    """The number of `records` in the topic `dead_letters` that the group will process again."""

    dead_letters: str
    records: int
