"""A hundred runs wait for their own events while a voter dies, and each continues exactly once."""

from __future__ import annotations

from collections import Counter
from functools import partial

import pytest

from actors.core.store.level import level_of
from actors.model import keys
from actors.model.codec import SCHEMA
from jobd.api.gateway import RequestKey
from tests.sim.cluster.simulation import Simulation
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.node.receiver import SimReceiver

pytestmark = pytest.mark.sampled

_RUNS = 100
_PIPELINE = {
    "name": "p",
    "inputs": {"properties": {"order": {}}},
    "jobs": {
        "ship": {
            "type": "command",
            "cmd": "5:0",
            "node_lost": "requeue",
            "trigger": {"event": "order:paid", "filter": {"order": "${inputs.order}"}},
        }
    },
}


def _start(order, gateway):
    key = RequestKey("me", f"run {order}", "")
    return gateway.pipelines.trigger("p", {"order": order}, principal="me", request=key)


def _pay(order, number, gateway):
    key = RequestKey("me", f"event {order} {number}", "")
    return gateway.emit_event("order:paid", "shop", {"order": order}, request=key)


@pytest.mark.slow
@pytest.mark.parametrize("back_s", [10_000, 1], ids=["stays away", "restarts"])
def test_each_run_continues_exactly_once(back_s: int) -> None:
    sim = Simulation(1, order=TempoOrder)
    truth = sim.monitor.truth
    for machine in sim.machines.values():
        machine.watches_health, machine.receiver = True, SimReceiver(sim.host, sim.rng)
    sim.boot()

    def wait(condition, limit_s):
        assert sim.run_until(condition, limit_s), sim.monitor.leftover()

    wait(lambda: level_of(truth) == SCHEMA, 10)
    sim.clients.put_pipeline(_PIPELINE)
    wait(lambda: not sim.clients.waiting, 10)
    for order in range(_RUNS):
        sim.clients.ask(partial(_start, order))
    wait(lambda: truth.count("wait") == _RUNS, 30)
    for order in range(_RUNS):
        for number in range(2):
            sim.host.call_later(order / 100, sim.clients.ask, partial(_pay, order, number))
    wait(lambda: truth.count("wait") <= _RUNS * 2 // 3, 30)
    assert truth.count("wait")
    sim.crash("b", back_s=back_s, power=True)
    wait(lambda: all(run.record.state == "succeeded" for _, run in truth.scan(keys.RUNS)), 120)
    shipped = Counter(
        (
            truth.get(keys.run(job.record.run)).record.inputs["order"],
            truth.get(keys.spec(keys.last(key))).record.input["event"]["data"]["order"],
        )
        for key, job in truth.scan(keys.JOBS)
    )
    assert shipped == Counter((order, order) for order in range(_RUNS))
    assert not truth.count("wait")
    sim.monitor.derived()
