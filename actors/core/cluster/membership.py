"""Decide membership changes: add or remove a voter, or change the quorum size.

Rules:
- The group orders changes one at a time. Each starts a new epoch and affects at most one node, so
  majorities of consecutive epochs intersect, and a mistake is limited to one node.
- A new voter must be a worker that has nearly caught up, or the others would wait for it.
- The next epoch must be able to make progress with the nodes that are alive now.
- Two members tolerate no failure. That is allowed as a step towards three, with a warning.
"""

from __future__ import annotations

from collections.abc import Set
from typing import Final, NamedTuple

from actors.core.consensus.quorums import Quorums, default_quorum_size
from actors.core.store.txn import Txn
from actors.errors import Conflict, NotFound
from actors.model.epoch import Epoch, Member
from actors.model.event import EventDraft

CAUGHT_UP: Final = 2_000  # commands behind, at most, to get a vote
_TWO: Final = "with two voters, every write needs both and neither may fail; add a third"


class EpochChange(NamedTuple):
    """What is asked of the replica (`ChangeEpoch`), and what the operator is to know."""

    epoch: Epoch
    txn: Txn
    warning: str = ""


def add(
    epoch: Epoch,
    member: Member,
    *,
    lag: int | None,
    alive: Set[str],
    now_ms: int,
    quorum_size: int | None = None,
) -> EpochChange:
    """Give a node a vote. `lag`: commands that it is behind, None when it is not heard.

    Raises Conflict, ConfigError (an impossible quorum).
    """
    if epoch.replica_of(member.node) is not None:
        raise Conflict(f"node {member.node} is already a voter")
    if lag is None or member.node not in alive:
        raise Conflict(
            f"node {member.node} is not responding", remedy="start it with --join, then try again"
        )
    if lag > CAUGHT_UP:
        raise Conflict(
            f"node {member.node} is {lag} commands behind", remedy="wait until it has caught up"
        )
    members = (*epoch.members, member)
    return _change(epoch, members, quorum_size, alive, now_ms)


def remove(
    epoch: Epoch, node: str, *, alive: Set[str], now_ms: int, quorum_size: int | None = None
) -> EpochChange:
    """Take a node's vote. Raises NotFound, Conflict, ConfigError (an impossible quorum)."""
    if epoch.replica_of(node) is None:
        raise NotFound(
            f"node {node} is not a voter", remedy="`jobctl cluster members` lists the voters"
        )
    members = tuple(member for member in epoch.members if member.node != node)
    if not members:
        raise Conflict(f"node {node} is the only voter", remedy="add another voter first")
    return _change(epoch, members, quorum_size, alive, now_ms)


def _change(
    epoch: Epoch,
    members: tuple[Member, ...],
    quorum_size: int | None,
    alive: Set[str],
    now_ms: int,
) -> EpochChange:
    size = default_quorum_size(len(members)) if quorum_size is None else quorum_size
    quorums = Quorums.of(len(members), size)
    up = sum(member.node in alive for member in members)
    needed = max(quorums.recovery, quorums.stability)
    if up < needed:
        raise Conflict(
            f"only {up} of the {len(members)} voters would be alive, but {needed} are needed",
            remedy="start the nodes that are down first, or remove a different node",
        )
    # `start` is known when it is executed; the group fills it in.
    next_ = Epoch(epoch.number + 1, epoch.cluster, members, size)
    data = {
        "epoch": next_.number,
        "members": list(next_.nodes),
        "quorum_size": size,
        "before": list(epoch.nodes),
    }
    told = EventDraft("jobd:epoch:changed", "cluster", data)
    txn = Txn((), (), (told,), now_ms=now_ms)
    return EpochChange(next_, txn, _TWO if len(members) == 2 else "")
