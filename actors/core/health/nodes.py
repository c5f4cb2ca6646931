"""Derive the health of nodes from their sessions and the conditions that they report."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from actors import limits
from actors.core.cluster.absence import patience_ms
from actors.core.cluster.adoption import is_replaced
from actors.core.cluster.heartbeat import DISK_LOW, NOT_READY
from actors.core.cluster.peers import Peers
from actors.core.health.assess import with_problem
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthFinding, HealthRecord

_HARMLESS: Final = (DISK_LOW, NOT_READY)
_LOST: Final = "lost"


def node_problems(view: View, peers: Peers, own: Mapping[str, str], now_ms: int) -> dict[str, str]:
    """Return the message of each problem by its subject. A silent node keeps its conditions."""
    found = {}
    for key, session in view.scan(keys.SESSIONS):
        if is_replaced(view, node := keys.last(key)):
            continue
        beat = peers.heartbeat(node)
        reported = own if node == peers.node else beat.details if beat else None
        conditions = dict(reported or {})
        if reported is None or NOT_READY in reported:
            for at, entry in view.scan(keys.health(f"{keys.node(node)}/")):
                if entry.record.problem is not None and keys.last(at) != _LOST:
                    conditions[keys.last(at)] = entry.record.problem.detail
        if session.record.state != "up" and node in peers.voters():
            grace_ms = max(limits.HEALTH_VOTER_AWAY_S * 1000, patience_ms(view, node))
            if now_ms >= session.record.since_ms + grace_ms:
                conditions[_LOST] = "this voter is offline; see `jobctl cluster`"
        for name, message in conditions.items():
            if name not in _HARMLESS:
                found[f"{keys.node(node)}/{name}"] = message
    return found


def assess_node(view: View, subject: str, message: str, now_ms: int) -> HealthRecord | None:
    """Return the health for one condition. It keeps its first message, whose numbers may vary."""
    if view.get(keys.session(subject.split("/")[1])) is None:
        return None
    stored = view.get(keys.health(subject))
    health = stored.record if stored is not None else HealthRecord()
    problem = health.problem or HealthFinding(keys.last(subject), now_ms, message)
    return with_problem(health, problem if message else None, now_ms)
