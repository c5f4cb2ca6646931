"""Derive the health of nodes from their sessions and the conditions that they report."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from actors import limits
from actors.core.cluster.absence import patience_ms
from actors.core.cluster.adoption import is_replaced
from actors.core.cluster.heartbeat import DISK_LOW, DISK_SHORT, DISK_STAYS_LOW, NOT_READY
from actors.core.cluster.peers import Peers
from actors.core.health.assess import with_problem
from actors.core.placement import DISK_FULL, ENGINE_DISK_FULL, READ_ONLY
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthFinding, HealthRecord

DISK_PROBLEMS: Final = (DISK_FULL, READ_ONLY, ENGINE_DISK_FULL, DISK_SHORT)  # by precedence
_HARMLESS: Final = (DISK_LOW, NOT_READY)
_LOST: Final = "lost"


class NodeProblem(NamedTuple):
    """A condition of a node."""

    condition: str
    message: str


def node_problems(
    view: View, peers: Peers, own: Mapping[str, str], now_ms: int
) -> dict[str, NodeProblem]:
    """Return each problem by its subject. A silent node keeps its conditions."""
    found = {}
    for key, session in view.scan(keys.SESSIONS):
        if is_replaced(view, node := keys.last(key)):
            continue
        beat = peers.heartbeat(node)
        reported = own if node == peers.node else beat.details if beat else None
        conditions = dict(reported or {})
        stored = _stored_problems(view, node)
        if reported is None or NOT_READY in reported:
            conditions |= {
                each.state: each.detail for each in stored.values() if each.state != _LOST
            }
        if session.record.state != "up" and node in peers.voters():
            grace_ms = max(limits.HEALTH_VOTER_AWAY_S * 1000, patience_ms(view, node))
            if now_ms >= session.record.since_ms + grace_ms:
                conditions[_LOST] = "this voter is offline; see `jobctl cluster`"
        if not conditions.keys().isdisjoint(DISK_PROBLEMS):
            # A worse shortage has its own alert, and neither raises nor ends that of a low disk.
            conditions.pop(DISK_STAYS_LOW, None)
            if low := stored.get(DISK_STAYS_LOW):
                conditions[DISK_STAYS_LOW] = low.detail
        for name, message in conditions.items():
            if name not in (*_HARMLESS, *DISK_PROBLEMS):
                found[f"{keys.node(node)}/{name}"] = NodeProblem(name, message)
        if disk := _disk_problem(conditions):
            # It keeps its subject while it gets worse or better, so it breaks and recovers once.
            # Writes may fail before the node has measured its disk.
            first = DISK_FULL if disk.condition == READ_ONLY else disk.condition
            name = next((name for name in stored if name in DISK_PROBLEMS), first)
            found[f"{keys.node(node)}/{name}"] = disk
    return found


def _stored_problems(view: View, node: str) -> dict[str, HealthFinding]:
    """Return a node's recorded problems, by the last part of their subjects."""
    records = view.scan(keys.health(f"{keys.node(node)}/"))
    return {keys.last(key): entry.record.problem for key, entry in records if entry.record.problem}


def _disk_problem(conditions: Mapping[str, str]) -> NodeProblem | None:
    """Return a lack of space as one problem. A short disk's message says what you could delete."""
    worst = next((name for name in DISK_PROBLEMS if name in conditions), None)
    if worst is None:
        return None
    return NodeProblem(worst, conditions.get(DISK_SHORT, conditions[worst]))


def assess_node(
    view: View, subject: str, found: NodeProblem | None, now_ms: int
) -> HealthRecord | None:
    """Return the health for one problem. A condition keeps its first message, as numbers vary."""
    if view.get(keys.session(subject.split("/")[1])) is None:
        return None
    stored = view.get(keys.health(subject))
    health = stored.record if stored is not None else HealthRecord()
    if found is None:
        return with_problem(health, None, now_ms)
    if health.problem is not None and health.problem.state == found.condition:
        return health
    return with_problem(health, HealthFinding(found.condition, now_ms, found.message), now_ms)
