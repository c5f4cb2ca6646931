"""A run that failed eight days ago can be continued at any node, after all nodes have restarted."""

from __future__ import annotations

from collections import Counter

import pytest

from actors.model import keys
from jobd.api.gateway import RequestKey
from tests.sim.cluster.chain import STEP_JOB, ChainRun


@pytest.mark.slow
def test_a_rerun_at_each_node_repeats_only_the_failed_step() -> None:
    sim = ChainRun(
        {"name": "p", "jobs": {"a": STEP_JOB, "b": STEP_JOB | {"cmd": "400:1", "needs": ["a"]}}}
    )
    truth = sim.monitor.truth
    sim.wait(lambda: sim.run.state == "failed", 30)
    sim.run_for(5)
    for name in sim.names:
        sim.crash(name, back_s=8 * 24 * 3600, power=True)
    sim.wait(lambda: sim.is_ready, 9 * 24 * 3600)
    sim.run_for(30)
    for name in sim.names:
        sim.clients.avoided = set(sim.names) - {name}
        sim.clients.ask(
            lambda gateway, name=name: gateway.pipelines.rerun(
                sim.run_id, "failed", principal="me", request=RequestKey("me", name, "rerun")
            )
        )
        sim.rest()
    assert Counter(entry.record.step for _, entry in truth.scan(keys.JOBS)) == {"a": 1, "b": 4}
