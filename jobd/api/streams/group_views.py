"""Build the views of consumer groups."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import msgspec

from actors.core.consumer.consumer import trigger_of
from actors.core.job.work import is_queued
from actors.core.store.view import View
from actors.core.topic.lag import total
from actors.model import keys
from actors.model.topic import Group, Member
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.views.group_views import (
    CursorMove,
    CursorView,
    GroupDetail,
    GroupMoved,
    GroupView,
    MemberView,
)

if TYPE_CHECKING:
    from jobd.api.gateway.groups import Moved, Standing


def group_view(view: View, name: str, group: Group, standings: Sequence[Standing]) -> GroupView:
    """Return a group as a list shows it; `standings` are by partition."""
    lags = [each.lag for each in standings if each.lag is not None]
    lag = total(lags) if len(lags) == len(standings) else None
    trigger = trigger_of(view, group.topic, name) if group.kind == "jobs" else ""
    entry = view.get(keys.trigger(trigger)) if trigger else None
    is_paused = entry is not None and entry.record.paused
    return GroupView(
        name=name,
        topic=group.topic,
        kind=group.kind,
        state="paused" if is_paused else _state(view, group, standings),
        generation=group.generation,
        member_count=len(group.members),
        lag_records=lag.records if lag else None,
        lag_seconds=lag.age_ms / 1000 if lag else None,
        expired=max(sum(map(_expired, standings)), _lost_unread(group)),
        expired_at=stamp_or_none(group.expired_ms),
        created_at=stamp(group.created_ms),
        trigger=trigger or None,
    )


def _lost_unread(group: Group) -> int:
    """Return how many records are known to have expired before the group read them."""
    if group.unprocessed is None:
        return 0
    return sum(each.records for each in group.unprocessed.lost if each.kind == "unread")


def group_detail(view: View, name: str, group: Group, standings: Sequence[Standing]) -> GroupDetail:
    """Return a group with all that is known of it."""
    owners = {number: member.id for member in group.members for number, _ in member.owns}
    return GroupDetail(
        **msgspec.structs.asdict(group_view(view, name, group, standings)),
        members=[_member(member) for member in group.members],
        partitions=[_cursor(n, each, owners.get(n)) for n, each in enumerate(standings)],
    )


def group_moved(moved: Moved, *, dry_run: bool) -> GroupMoved:
    """Return the answer to a reset or a skip."""
    before = moved.before or {}
    moves = [CursorMove(n, before.get(n), offset) for n, offset in sorted(moved.after.items())]
    return GroupMoved(dry_run, moved.before is None, moves)


def _state(view: View, group: Group, standings: Sequence[Standing]) -> str:
    if any(each.cursor.paused for each in standings):
        return "paused"
    if group.kind == "jobs":
        ids = [span.job for each in standings for span in each.cursor.spans if span.job]
        jobs = [view.get(keys.job(id_)) for id_ in ids]
        if not jobs:
            return "idle"
        return "waiting" if all(job and is_queued(job.record) for job in jobs) else "running"
    if not group.members:
        return "empty"
    return "rebalancing" if any(member.gives_up for member in group.members) else "stable"


def _expired(standing: Standing) -> int:
    start = standing.described.start if standing.described else 0
    return max(0, start - standing.cursor.offset)


def _member(member: Member) -> MemberView:
    reads = member.reads
    waits = [number for number in member.target if number not in reads]
    return MemberView(member.id, member.node, member.timeout_ms, [*reads], member.gives_up, waits)


def _cursor(number: int, standing: Standing, owner: str | None) -> CursorView:
    cursor, described, lag = standing
    return CursorView(
        partition=number,
        offset=cursor.offset,
        start=described.start if described else None,
        end=described.end if described else None,
        lag_records=lag.records if lag else None,
        lag_seconds=lag.age_ms / 1000 if lag else None,
        expired=_expired(standing),
        member=owner,
        job=cursor.job or None,
        paused=cursor.paused or None,
        updated_at=stamp_or_none(cursor.updated_ms),
    )
