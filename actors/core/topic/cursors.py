"""Move the cursors of a consumer group: by a member's commit, by a reset or by a skip.

Rules of this file:
- A commit is valid only for partitions that its member has owned since the commit's generation or
  earlier. It never moves a cursor back, so it is safe to repeat.
- A reset or a skip writes new cursors, so jobs of the old cursors no longer count. It also
  reassigns the partitions, so a commit of records that were read earlier can't undo it.
- A cursor that points at records removed by retention is reported once, and is not moved.

After retention, readers continue from the start of the partition anyway, and the group shows how
many records it lost until its next commit.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal

from msgspec.structs import replace

from actors.core.store.txn import Op, Txn, at, merged
from actors.core.store.view import View
from actors.core.topic.groups import Found
from actors.core.topic.members import regranted
from actors.core.topic.unprocessed import after_reset, note_reset
from actors.errors import Conflict
from actors.model.codec import encode
from actors.model.topic import Cursor


def commit(
    view: View, found: Found, id_: str, generation: int, offsets: Mapping[int, int], now_ms: int
) -> Txn | None:
    """Return the transaction that commits a member's offsets, None when they are committed.

    Raises Conflict for all of them, unless the member has owned each since that generation.
    """
    owns = next((dict(each.owns) for each in found.group.members if each.id == id_), {})
    fenced = [
        number
        for number in sorted(offsets)
        if number not in owns or not owns[number] <= generation <= found.group.generation
    ]
    if fenced:
        raise Conflict(
            f"the member {id_} has not owned partition {fenced[0]} since generation {generation}: "
            "it went to another member, or the group was reset; nothing was committed",
            remedy="send a heartbeat, and continue from the offsets in its response",
        )
    checks, ops = [found.unchanged], []
    for number, offset in offsets.items():
        key, entry = found.cursor_key(number), found.cursor(view, number)
        if offset > entry.record.offset:
            checks.append(at(key, entry.revision))
            ops.append((key, encode(Cursor(offset, now_ms))))
    return Txn(tuple(checks), tuple(ops), now_ms=now_ms) if ops else None


def move(
    view: View,
    found: Found,
    offsets: Mapping[int, int],
    reason: Literal["reset", "skip"],
    now_ms: int,
) -> Txn:
    """Return the transaction that sets cursors to these offsets, forward or back.

    A skip is relative, so it holds only while the cursors are where they were read.
    """
    group = regranted(found.group, offsets, now_ms)
    group = replace(group, behind=tuple([each for each in group.behind if each[0] not in offsets]))
    if group.unprocessed is not None:
        group = replace(group, unprocessed=after_reset(group.unprocessed, found, offsets))
    checks, moves = [found.unchanged], []
    ops: list[Op] = [(found.key, encode(group))]
    for number, offset in sorted(offsets.items()):
        key, entry = found.cursor_key(number), found.cursor(view, number)
        if reason == "skip":
            checks.append(at(key, entry.revision))
        fresh = Cursor(offset, now_ms, until=entry.record.until, fires=entry.record.fires)
        ops.append((key, encode(fresh)))
        moves.append({"partition": number, "from": entry.record.offset, "to": offset})
    told = found.event("group_reset", reason=reason, generation=group.generation, partitions=moves)
    txn = Txn(tuple(checks), tuple(ops), (told,), now_ms=now_ms)
    return merged(now_ms, txn, note_reset(view, found, offsets, now_ms))


def tell_expired(
    view: View,
    found: Found,
    starts: Mapping[int, int],
    now_ms: int,
    left: Mapping[int, int] | None = None,
) -> Txn | None:
    """Return the transaction that tells of cursors below the starts of their partitions.

    None when there is nothing new to tell. If the cursors have already moved on, `left` has the
    offsets at which they were.
    """
    behind, checks, ranges = dict(found.group.behind), [found.unchanged], []
    for number, start in sorted(starts.items()):
        entry = found.cursor(view, number)
        offset = left[number] if left else entry.record.offset
        if offset < start and behind.get(number) != offset:
            behind[number] = offset
            checks += [] if left else [at(found.cursor_key(number), entry.revision)]
            ranges.append({"partition": number, "from": offset, "to": start})
    if not ranges:
        return None
    group = replace(found.group, behind=tuple(sorted(behind.items())), expired_ms=now_ms)
    told = found.event("records_expired", partitions=ranges)
    return Txn(tuple(checks), ((found.key, encode(group)),), (told,), now_ms=now_ms)
