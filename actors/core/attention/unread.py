"""Find the partitions that the members of a consumer group leave unread.

Rules:
- A partition stands still if its oldest waiting record, its last commit and the last change of its
  group are all older than `UNREAD_S`. A Kafka client can allow itself longer for a poll.
- A member that is working through a backlog in another partition is only slow. Clients fetch much
  of one partition at a time, so the others wait for their turn.
- A Kafka group that has never committed may keep its offsets elsewhere, so its progress is unknown.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from actors import limits
from actors.core.attention.item import Item
from actors.core.topic.groups import Found
from actors.core.topic.requests import Lag
from actors.model import keys
from actors.model.topic import Cursor, Member

_BACKLOG_MS: Final = 60_000  # a member that keeps up has no older record waiting


class Reading(NamedTuple):
    """A group with its cursor and its lag in each partition. A lag is None if it is unknown."""

    found: Found
    cursors: Sequence[Cursor]
    lags: Sequence[Lag | None]


class _Still(NamedTuple):
    since_ms: int
    partition: int
    records: int
    member: str


def unread_items(readings: Sequence[Reading], now_ms: int) -> Iterator[Item]:
    """Yield an item for each group with an unread partition. All groups have the same name."""
    busy = {id_ for reading in readings for id_ in _busy_members(reading, now_ms)}
    for reading in filter(_commits, readings):
        if still := [each for each in _standing_still(reading, now_ms) if each.member not in busy]:
            yield _item(reading, still)


def _commits(reading: Reading) -> bool:
    group = reading.found.group
    has_committed = any(cursor.updated_ms > group.created_ms for cursor in reading.cursors)
    return has_committed or not all(member.seat for member in group.members)


def _patience_ms(member: Member) -> int:
    return max(limits.UNREAD_S * 1000, member.seat.rejoin_ms if member.seat else 0)


def _owned(reading: Reading) -> Iterator[tuple[Member, int, Cursor, Lag | None]]:
    for member in reading.found.group.members:
        for number, _ in member.owns:
            yield member, number, reading.cursors[number], reading.lags[number]


def _busy_members(reading: Reading, now_ms: int) -> Iterator[str]:
    for member, _, cursor, lag in _owned(reading):
        is_behind = lag is None or lag.age_ms >= _BACKLOG_MS
        if is_behind and now_ms < cursor.updated_ms + _patience_ms(member):
            yield member.id


def _standing_still(reading: Reading, now_ms: int) -> Iterator[_Still]:
    for member, number, cursor, lag in _owned(reading):
        if lag is not None and lag.records:
            since_ms = max(now_ms - lag.age_ms, cursor.updated_ms, reading.found.group.changed_ms)
            if now_ms >= since_ms + _patience_ms(member):
                yield _Still(since_ms, number, lag.records, member.id)


def _item(reading: Reading, still: list[_Still]) -> Item:
    topic, first = reading.found.group.topic, min(still)
    partitions = "1 partition" if len(still) == 1 else f"{len(still)} partitions"
    waiting = "1 record is" if first.records == 1 else f"{first.records:,} records are"
    return Item(
        keys.topic(topic),
        topic,
        f"group {reading.found.name} leaves {partitions} unread",
        f"{waiting} waiting in partition {first.partition}, but the member {first.member} commits "
        "none; check its log, and restart it",
        first.since_ms,
        "warning",
    )
