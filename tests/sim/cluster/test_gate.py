"""Nodes crash inside the gate, decide nothing there, and then finish the work of an older release.

The floor is raised to `SCHEMA`, so that nodes that read `FLOOR` can play that release.
"""

from __future__ import annotations

import pytest

from actors.core.store.level import level_of
from actors.core.upgrade import gate
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.level import FLOOR
from actors.runtime.messages.address import node_of
from actors.store.replica_messages import SubmitTxn
from tests.sim.cluster.runs import _CHILD, draw_pipeline
from tests.sim.cluster.simulation import LOSSY, Simulation
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.cluster.workload import draw_placed_spec
from tests.support.seeds import chosen_seeds

pytestmark = pytest.mark.sampled

_GATE_KINDS = {"cluster", "node", "session"}


@pytest.fixture(autouse=True)
def _higher_floor(monkeypatch):
    monkeypatch.setattr(gate, "FLOOR", SCHEMA)


class Upgrade(Simulation):
    """Three voters of the older release, with unfinished jobs and runs."""

    def __init__(self, seed):
        super().__init__(seed, faults=LOSSY if seed % 2 else None, order=TempoOrder)
        for machine in self.machines.values():
            machine.level, machine.watches_health = FLOOR, True
        self.boot()
        self.wait(lambda: self.is_ready and self.level == FLOOR)
        for mapping in (_CHILD, draw_pipeline(self.rng, "drawn")):
            self.clients.put_pipeline(mapping)
            self.wait(lambda: not self.clients.waiting)
        for number in range(8):
            self.clients.submit(draw_placed_spec(self.rng, number, self.names))
        for _ in range(3):
            self.clients.trigger("drawn", lambda _: None)
        self.wait(lambda: not self.clients.waiting)
        self._upgraded = []
        self.kinds = set()  # of the keys that the upgraded nodes have tried to write
        self.host.on_send = self._sent

    @property
    def level(self):
        return level_of(self.monitor.truth)

    def wait(self, condition):
        assert self.run_until(condition, 120), self.monitor.leftover()

    def upgrade(self, name):
        machine = self.machines[name]
        self.crash(name, back_s=0.5, power=self.rng.random() < 0.3)
        machine.level, machine.has_gate = SCHEMA, True
        self._upgraded.append(name)
        self.run_for(0.5)

    def crash_any(self, *pauses_s):
        self.run_for(self.rng.choice(pauses_s))
        if self.machines[name := self.rng.choice(self._upgraded)].process:
            self.crash(name, back_s=self.rng.choice((0.1, 2, 8)), power=self.rng.random() < 0.3)

    def _sent(self, source, message):
        self.monitor.ends.sent(source, message)
        if isinstance(message, SubmitTxn) and node_of(source) in self._upgraded:
            self.kinds |= {keys.kind(key) for key, _ in message.txn.ops}


@pytest.mark.slow
@pytest.mark.parametrize("seed", chosen_seeds() or range(4))
def test_crashes_in_the_gate_lose_and_repeat_nothing(seed):
    sim = Upgrade(seed)
    assert sim.monitor.leftover(), "the older release leaves work"
    *early, last = sim.rng.sample(sim.names, 3)
    if sim.rng.random() < 0.5:  # or else it goes on deciding beside the gates
        sim.machines[last].crash()
    for name in early:
        sim.upgrade(name)
    for _ in range(3):
        sim.crash_any(0.05, 1, 7)
    sim.run_for(15)
    assert sim.level == FLOOR
    assert {"session"} <= sim.kinds <= _GATE_KINDS

    sim.upgrade(last)
    for _ in range(3):  # around the moment at which the level rises
        sim.crash_any(0.02, 0.3, 1.1)
    sim.wait(lambda: sim.is_ready and sim.level == SCHEMA)
    sim.rest()
