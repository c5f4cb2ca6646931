"""Choose the nodes of a broadcast, and explain why a node can't take part."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from actors import limits
from actors.core.cluster.availability import cordoned
from actors.core.cluster.peers import Peers
from actors.core.cluster.restore import is_former
from actors.core.ownership.homes import ranked
from actors.core.placement import NodeRoom, feasible
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.problems import shown
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.broadcast import Broadcast, Member, Targets
from actors.model.spec import JobSpec

# A node takes commands before its container engine and its GPUs have reported.
_FOUND_AT_BOOT: Final = ("executor", "gpu")
_BOOT_MS: Final = 20_000
_NAME_CHARACTERS: Final = 63
_SEE_NODES: Final = "`jobctl node list -o wide` shows the nodes"


class Node(NamedTuple):
    """What is known of a node: no labels if it was never heard, no room unless it is alive."""

    id: str
    name: str
    labels: Mapping[str, str] | None
    room: NodeRoom | None
    absence: str  # lost, left, cordoned, or ""
    is_new: bool
    is_former: bool


def nodes_of(view: View, peers: Peers, rooms: Iterable[NodeRoom], now_ms: int) -> list[Node]:
    """Return all nodes of the cluster, workers and lost ones too."""
    alive = {room.node: room for room in rooms}
    nodes = []
    for key, session in view.scan(keys.SESSIONS):
        id_ = keys.last(key)
        heard = alive.get(id_) or peers.heartbeat(id_)
        labels = heard.capacity.labels if heard is not None else None
        absence: str = session.record.state
        if absence == "up":
            absence = "cordoned" if cordoned(view, id_) else ""
        is_new = now_ms < session.record.since_ms + _BOOT_MS
        name, room = session.record.name or id_, alive.get(id_)
        nodes.append(Node(id_, name, labels, room, absence, is_new, is_former(view, id_)))
    return nodes


def choose(
    nodes: Sequence[Node], targets: Targets, spec: JobSpec, group_id: str
) -> tuple[Member, ...]:
    """Return the members of a new broadcast. A sample prefers nodes that can run the job.

    Raises Conflict when too few nodes match, or too many, and when one to exclude is unknown.
    """
    if unknown := set(targets.exclude) - {name for n in nodes for name in (n.id, n.name)}:
        raise Conflict(f"there is no node {shown(min(unknown))} to exclude", remedy=_SEE_NODES)
    matching = {n.id: _member(n, targets, spec) for n in nodes if _matches(n, targets)}
    wanted = targets.count or share(len(matching), targets.percent or 100)
    if not matching:
        raise Conflict("no node matches the targets", remedy=_SEE_NODES)
    if wanted > len(matching):
        raise Conflict(
            f"`count` is {wanted}, but the targets match only {len(matching)} of the nodes",
            remedy=_SEE_NODES,
        )
    if wanted > limits.BROADCAST_NODES:
        raise Conflict(
            f"{wanted} nodes match; the limit is {limits.BROADCAST_NODES} (BROADCAST_NODES)",
            remedy="narrow broadcast.targets",
        )
    drawn = [matching[node] for node in ranked(tuple(matching), group_id)]
    drawn.sort(key=lambda member: bool(member.missing))
    return _by_name(drawn[:wanted])


def with_joiners(nodes: Iterable[Node], record: Broadcast, spec: JobSpec) -> tuple[Member, ...]:
    """Return the members of a broadcast with the matching nodes that have become ready since."""
    known, targets = {member.node for member in record.members}, record.policy.targets
    ready = [node for node in nodes if node.room is not None and node.room.capacity.ready]
    new = [_member(n, targets, spec) for n in ready if n.id not in known and _matches(n, targets)]
    return _by_name([*record.members, *new][: limits.BROADCAST_NODES])


def obstacle(node: Node | None, spec: JobSpec) -> str:
    """Return why a node won't start a job, "" if it may; None is a node that was removed."""
    if node is None:
        return "left"
    if node.absence or node.room is None:
        return node.absence
    may_come = set(_FOUND_AT_BOOT if node.is_new else ())
    job_type = JOB_TYPES[spec.type]
    if not job_type.needs_engine and job_type.extra is None:
        may_come.add("executor")  # every node runs it once its job supervisor is up
    codes = [reason.code for reason in feasible(spec, node.room) if reason.permanent]
    return next((code for code in codes if code not in may_come), "")


def share(total: int, percent: int) -> int:
    """Return a share of some nodes, rounded up."""
    return -(-total * percent // 100)


def _matches(node: Node, targets: Targets) -> bool:
    """A node whose labels are unknown may match: it is reported rather than left out."""
    if node.is_former or node.id in targets.exclude or node.name in targets.exclude:
        return False
    return node.labels is None or targets.labels.items() <= node.labels.items()


def _member(node: Node, targets: Targets, spec: JobSpec) -> Member:
    is_unknown = targets.labels and node.labels is None
    missing = obstacle(node, spec) or ("unreachable" if is_unknown else "")
    return Member(node.id, node.name[:_NAME_CHARACTERS], missing=missing)


def _by_name(members: Iterable[Member]) -> tuple[Member, ...]:
    return tuple(sorted(members, key=lambda member: (member.name, member.node)))
