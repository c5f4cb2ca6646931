"""Decide which node owns a partition and which nodes hold its replicas. The store arbitrates.

Rules of this file:
- Ownership is tied to a node's session. When that session ends, the first replica in the order of
  preference claims the next epoch. The owner makes every other change.
- The order of preference comes from rendezvous hashing, which spreads owners across the nodes.
  Draining nodes and nodes without a vote come last.
- Replicas change one at a time, and only when the voters change. First the new replica catches up.
  Then a new epoch seals (fences) the old replicas and writes its marker to the new ones. Only then
  does the store name the new replicas. Every change except this last one begins a new epoch.
- A node is not removed while a partition can't be sealed without it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.ownership.homes import ranked
from actors.core.store.view import View
from actors.core.topic.owner import Owner, majority, seal_quorum
from actors.errors import Conflict
from actors.model import keys
from actors.model.topic import Grant, partition_number


class GrantPlan(NamedTuple):
    """What the store says about the nodes of one partition, at a revision.

    `sessions` are those of its nodes that are up, `order` those that may own, the preferred first.
    `next_copies` is what the grant's should be.
    """

    revision: int
    sessions: dict[str, int]
    order: tuple[str, ...]
    next_copies: tuple[str, ...]


def first_grant(view: View, voters: Sequence[str], topic: str, partition: str) -> Grant:
    """Return the grant of a new partition. It has no copies to seal."""
    copies = _first_copies(view, voters, partition)
    session = _session(view, copies[0])
    return Grant(topic, 1, view.revision, copies[0], session, (), copies, is_switching=True)


def plan_of(view: View, voters: Sequence[str], partition: str, grant: Grant) -> GrantPlan:
    """Return the plan of a partition."""
    sessions = {node: session for node in grant.nodes if (session := _session(view, node))}
    may_own = [n for n in ranked(grant.copies or grant.next_copies, partition) if n in sessions]
    order = sorted(may_own, key=lambda node: (node not in voters, _drains(view, node)))
    if grant.copies:
        wanted = _next_copies(view, voters, partition, grant)
    elif len(sessions) < majority(len(grant.next_copies)):
        others = [n for n in _first_copies(view, voters, partition) if n != grant.owner]
        wanted = (grant.owner, *others)[: limits.TOPIC_COPIES]
    else:
        wanted = grant.next_copies
    return GrantPlan(view.revision, sessions, tuple(order), wanted)


def claimed(grant: Grant, plan: GrantPlan, node: str) -> Grant | None:
    """Return the grant with which a node succeeds an owner whose session ended, or None."""
    if plan.sessions.get(grant.owner) == grant.session or plan.order[:1] != (node,):
        return None
    return _next_epoch(grant, plan, node)


def heir_of(owner: Owner, plan: GrantPlan, *, is_unfit: bool) -> str:
    """Return the node to which a serving owner is to hand over, "" when it stays."""
    for node in plan.order:
        if node == owner.grant.owner:
            if not is_unfit:
                break
        elif owner.is_fit(node):
            return node
    return ""


def owners_change(owner: Owner, plan: GrantPlan, heir: str) -> Grant | None:
    """Return the grant that an owner is to put now, None when nothing is to change."""
    grant = owner.grant
    if owner.is_deposed:  # an epoch is owned only once, so it needs a new epoch to go on
        return _next_epoch(grant, plan, grant.owner)
    if owner.later_log in plan.sessions:  # that replica may have records that the owner lacks
        return _next_epoch(grant, plan, owner.later_log)
    if grant.is_switching and owner.has_majority:
        return replace(grant, copies=grant.next_copies, next_copies=(), is_switching=False)
    if set(plan.next_copies) != set(grant.next_copies):
        return _next_epoch(grant, plan, grant.owner, next_copies=plan.next_copies)
    if not owner.is_serving:
        return None
    if heir:
        return _next_epoch(grant, plan, heir) if owner.has_all(heir) else None
    new = [node for node in grant.next_copies if node not in grant.copies]
    if grant.next_copies and all(map(owner.is_in_sync, new)):
        return _next_epoch(grant, plan, grant.owner, is_switching=True)
    return None


def check_removal(view: View, node: str) -> None:
    """Raise Conflict when a partition needs a node that is to be removed."""
    for key, entry in view.scan(keys.partition("")):
        copies = entry.record.copies
        others = [each for each in copies if each != node and _session(view, each)]
        if node in copies and len(others) < seal_quorum(len(copies)):
            raise Conflict(
                f"partition {partition_number(key)} of the topic {entry.record.topic} would have "
                f"too few replicas without node {node}",
                remedy=(
                    "start the nodes that `jobctl stream get` lists as its replicas, wait until "
                    "it has more replicas, or delete the topic"
                ),
            )


def _next_epoch(grant: Grant, plan: GrantPlan, node: str, **changes: Any) -> Grant:
    """Begin an epoch. A switch that was under way is given up, unless it makes the first copies."""
    changes.setdefault("is_switching", not grant.copies)
    session = plan.sessions[node]
    return replace(
        grant, epoch=grant.epoch + 1, granted=plan.revision, owner=node, session=session, **changes
    )


def _first_copies(view: View, voters: Sequence[str], partition: str) -> tuple[str, ...]:
    order = sorted(ranked(tuple(voters), partition), key=lambda node: not _session(view, node))
    return tuple(order[: limits.TOPIC_COPIES])


def _next_copies(
    view: View, voters: Sequence[str], partition: str, grant: Grant
) -> tuple[str, ...]:
    """Return the copies without one that has no vote and with one more voter, () for no change."""
    gone = [node for node in grant.copies if node not in voters and node != grant.owner][:1]
    kept = [node for node in grant.copies if node not in gone]
    free = [n for n in ranked(tuple(voters), partition) if n not in kept and _session(view, n)]
    free.sort(key=lambda node: node not in grant.next_copies)  # one that is being filled stays
    copies = (*kept, *free[:1])[: limits.TOPIC_COPIES]
    return () if copies == grant.copies else copies


def _session(view: View, node: str) -> int:
    """Return the session of a node, 0 when it is not up."""
    entry = view.get(keys.session(node))
    return entry.revision if entry is not None and entry.record.state == "up" else 0


def _drains(view: View, node: str) -> bool:
    entry = view.get(keys.node(node))
    return entry is not None and bool(entry.record.drain)
