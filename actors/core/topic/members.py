"""Membership of a consumer group of clients: joining, leaving and rebalancing partitions.

Rules of this file:
- A partition has at most one owner. It moves to its assigned member only after the current owner
  has released it or been removed. There is no barrier, so reading continues on other partitions.
- A member releases a partition with a heartbeat that names the generation in which it was told to.
- The generation since which a member has owned a partition fences its commits (`cursors.py`).
- A heartbeat writes only to release partitions, or to move the lease to another node's session.
- Few partitions move, unless a Kafka client asks for `range`. The assignment then depends only on
  the members' ids, because such clients expect equal partitions of their topics to stay together.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Literal

from msgspec.structs import replace

from actors import limits
from actors.core.store.txn import Txn
from actors.core.topic.assignment import assign, ranges
from actors.core.topic.groups import Found
from actors.errors import Conflict, NotFound
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.topic import Group, Member

Reason = Literal["joined", "left", "expired", "node_lost", "balanced"]


def find_member(found: Found, id_: str) -> Member:
    """Return a member of a group. Raises NotFound."""
    for member in found.group.members:
        if member.id == id_:
            return member
    raise NotFound(
        f"the group {found.name} has no member {id_[:64]!r}: it has left, or its lease has expired",
        remedy="join again",
    )


def join(found: Found, member: Member, now_ms: int) -> Txn:
    """Return the transaction that adds a member, which takes the place of one with its id.

    Raises Conflict for a group of jobs, and for a full one.
    """
    group, event = joined(found, member, now_ms)
    return put(found, group, now_ms, event)


def joined(found: Found, member: Member, now_ms: int) -> tuple[Group, EventDraft]:
    """Return the group and the event that `join` writes."""
    group = found.group
    if group.kind == "jobs":
        raise Conflict(
            f"{found.name} belongs to a stream trigger, so clients can't join it",
            remedy="choose another name: each group gets all records",
        )
    members = {each.id: each for each in group.members}
    target = members[member.id].target if member.id in members else ()
    generation = group.generation + 1
    members[member.id] = replace(member, joined=generation, generation=generation, target=target)
    if len(members) > limits.GROUP_MEMBERS:
        raise Conflict(
            f"the group {found.name} has {limits.GROUP_MEMBERS} members already (GROUP_MEMBERS)",
            remedy="stop a member; one that has crashed is removed when its lease expires",
        )
    return _rebalance(found, list(members.values()), "joined", [member.id], now_ms)


def remove(found: Found, ids: Collection[str], reason: Reason, now_ms: int) -> Txn:
    """Return the transaction that removes members; others get their partitions at once."""
    rest = [member for member in found.group.members if member.id not in ids]
    group, event = _rebalance(found, rest, reason, sorted(ids), now_ms)
    return put(found, group, now_ms, event)


def heartbeat(
    found: Found, id_: str, generation: int, node: str, session: int, now_ms: int
) -> Txn | None:
    """Return the change with which a heartbeat releases partitions or moves its lease, or None.

    The member reads nothing but what it was assigned in `generation`. Raises NotFound; Conflict for
    a generation that this member never had.
    """
    group, member = found.group, find_member(found, id_)
    if not member.joined <= generation <= group.generation:
        raise Conflict(
            f"the generation {generation} is not valid for the member {id_}, which joined in "
            f"generation {member.joined}; the group is in generation {group.generation}",
            remedy="give each consumer an id of its own",
        )
    beating = replace(member, node=node, session=session)
    if generation >= member.generation and member.gives_up:
        beating = replace(beating, owns=tuple(member.reads.items()))
    if beating == member:
        return None
    members = tuple([beating if each is member else each for each in group.members])
    if beating.owns == member.owns:
        return put(found, replace(group, members=members), now_ms)
    return put(found, _next_generation(group, members, now_ms), now_ms)


def regranted(group: Group, partitions: Collection[int], now_ms: int) -> Group:
    """Return a group in which these partitions are granted again, so older commits are fenced."""
    members = [
        replace(member, owns=tuple([each for each in member.owns if each[0] not in partitions]))
        for member in group.members
    ]
    return _next_generation(group, members, now_ms)


def reassign(found: Found, elsewhere: Mapping[str, int], now_ms: int) -> Txn:
    """Return the transaction that allows for the members' numbers of partitions in other topics."""
    group, event = _rebalance(found, found.group.members, "balanced", [], now_ms, elsewhere)
    return put(found, group, now_ms, event)


def targets_of(
    found: Found, members: Sequence[Member], elsewhere: Mapping[str, int]
) -> dict[str, tuple[int, ...]]:
    """Return the partitions that each of these members should have."""
    if any(each.seat and each.seat.protocol == "range" for each in members):
        return ranges(found.topic.partitions, [each.id for each in members])
    # A member keeps first what it reads already: the rest changes hands anyway.
    had = {each.id: list(dict.fromkeys([*each.reads, *each.target])) for each in members}
    return assign(found.topic.partitions, had, elsewhere)


def _rebalance(
    found: Found,
    members: Sequence[Member],
    reason: Reason,
    ids: list[str],
    now_ms: int,
    elsewhere: Mapping[str, int] | None = None,
) -> tuple[Group, EventDraft]:
    targets = targets_of(found, members, elsewhere or {})
    moved = sum(len(set(targets[each.id]).difference(each.target)) for each in members)
    members = [replace(member, target=targets[member.id]) for member in members]
    group = _next_generation(found.group, members, now_ms)
    told = found.event(
        "rebalanced", reason=reason, members=ids, generation=group.generation, moved=moved
    )
    return group, told


def _next_generation(group: Group, members: Iterable[Member], now_ms: int) -> Group:
    """Give each partition without an owner to the member that is to have it."""
    members, generation = list(members), group.generation + 1
    before = {member.id: member.reads for member in group.members}
    owned = {number for member in members for number, _ in member.owns}
    after = []
    for member in members:
        free = [(number, generation) for number in member.target if number not in owned]
        granted = replace(member, owns=tuple(sorted([*member.owns, *free])))
        is_same = granted.reads == before.get(member.id)
        after.append(granted if is_same else replace(granted, generation=generation))
    return replace(group, generation=generation, changed_ms=now_ms, members=tuple(after))


def put(found: Found, group: Group, now_ms: int, *events: EventDraft) -> Txn:
    """Return the transaction that replaces the group that was found."""
    return Txn((found.unchanged,), ((found.key, encode(group)),), events, now_ms=now_ms)
