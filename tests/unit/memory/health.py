"""Record health on a node in memory, which has no actor for that."""

from __future__ import annotations

from actors.core.alert.announce import announce
from actors.core.health.assess import assess
from actors.core.health.subjects import DEFINED_KINDS
from actors.core.health.work_index import WorkIndex
from actors.model import keys
from tests.unit.memory.node import MemoryNode


def record_health(node: MemoryNode) -> None:
    state, now_ms = node.state, node.clock.now_ms()
    index = WorkIndex(state)
    defined = [key for kind in DEFINED_KINDS for key, _ in state.scan(f"{kind}/")]
    subjects = set(map(index.read_definition, defined))
    for key, _ in (*state.scan(keys.JOBS), *state.scan(keys.RUNS)):
        subjects.update(index.read(key))
    rooms = list(node.gateway.rooms())
    found = {each: assess(state, rooms, each, index.work_of(each), now_ms) for each in subjects}
    if txn := announce(state, found, now_ms):
        node.commit(txn)
