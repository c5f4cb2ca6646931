"""Record health on a node in memory, which has no actor for that."""

from __future__ import annotations

from actors.core.alert.announce import announce, sent_together
from actors.core.alert.message import message_of
from actors.core.health.assess import assess
from actors.core.health.subjects import DEFINED_KINDS
from actors.core.health.work_index import WorkIndex
from actors.core.trigger import Sent, sent
from actors.model import keys
from tests.unit.memory.node import MemoryNode


def record_health(node: MemoryNode) -> None:
    state, now_ms = node.state, node.clock.now_ms()
    index = WorkIndex(state)
    defined = [key for kind in DEFINED_KINDS for key, _ in state.scan(f"{kind}/")]
    subjects = set(map(index.read_definition, defined))
    subjects.update(key for key, _ in state.scan(keys.APPS))
    for key, _ in (*state.scan(keys.JOBS), *state.scan(keys.RUNS)):
        subjects.update(index.read(key))
    rooms = list(node.gateway.rooms())
    found = {each: assess(state, rooms, each, index.work_of(each), now_ms) for each in subjects}
    if txn := announce(state, found, now_ms):
        node.commit(txn)


def deliver_alerts(node: MemoryNode) -> list[str]:
    """Send the pending alerts, and return their texts."""
    state, now_ms, texts = node.state, node.clock.time_ms, []
    for key, entry in list(state.scan(keys.DELIVERIES)):
        if state.get(key).record.state == "pending":
            parts = sent_together(state, key, entry.record)
            for part in parts:
                node.commit(sent(state, part, Sent(200, "", 1), now_ms=now_ms))
            texts.append(" ".join(message_of(parts.values()).lines))
    return texts
