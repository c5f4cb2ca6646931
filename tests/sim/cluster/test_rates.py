"""A rate limit on three nodes. The monitor checks the window of every claim (C-g)."""

from __future__ import annotations

import random

import pytest

from actors.core.job.waiting.permits import hash_of
from actors.core.store.level import level_of
from actors.model.codec import SCHEMA
from actors.model.spec import Concurrency, NodeLost, Placement
from tests.sim.cluster.scenarios import _Cluster

pytestmark = [pytest.mark.slow, pytest.mark.sampled]
RATE = Concurrency("api", 6, per_ms=10_000)


def _cluster(seed):
    sim = _Cluster(seed=seed)
    for machine in sim.machines.values():
        machine.watches_health = True
    sim.wait(lambda: level_of(sim.monitor.truth) == SCHEMA, 10)
    sim.run_for(1)  # every node has applied the level
    return sim


@pytest.mark.parametrize(("jobs", "tasks"), [(24, 1), (1, 24)])
def test_a_backlog_uses_95_percent_of_the_rate(jobs, tasks):
    sim = _cluster(1)
    both = (RATE, Concurrency("api", 4))
    for job_id in [sim.submit(concurrency=both, tasks=tasks) for _ in range(jobs)]:
        assert sim.until_ended(job_id, 60).state == "succeeded"
    starts = sim.monitor.starts_ms[hash_of(RATE)]
    windows = [last - first for first, last in zip(starts, starts[RATE.max :], strict=False)]
    assert min(windows) >= RATE.per_ms
    assert RATE.per_ms * len(windows) / sum(windows) >= 0.95
    sim.monitor.derived()


@pytest.mark.parametrize("seed", [1])
def test_the_limit_holds_while_nodes_are_killed(seed):
    sim, r = _cluster(seed), random.Random(seed)
    spec = {"argv": ("6000:0", "50:0"), "concurrency": (RATE,), "node_lost": NodeLost(0, "requeue")}
    jobs = [sim.submit(**spec) for _ in range(20)]
    for _ in range(6):
        down_s = r.choice((0.5, 2, 7))
        sim.crash(r.choice(sim.names), back_s=down_s, power=True)
        sim.run_for(down_s + r.uniform(1, 4))
    assert {sim.until_ended(job_id, 90).state for job_id in jobs} == {"succeeded"}
    assert len(sim.monitor.starts_ms[hash_of(RATE)]) > len(jobs), "requeues count"
    sim.rest()
    sim.monitor.derived()


@pytest.mark.parametrize("per_ms", [0, 3000])
def test_work_for_a_lost_node_does_not_hold_up_the_others(per_ms):
    sim = _cluster(1)
    limit = (Concurrency("api", 1, per_ms=per_ms),)
    sim.running(concurrency=limit, argv=("3000:0",), placement=Placement(node="a"))
    sim.submit(concurrency=limit, tasks=2, priority=90, placement=Placement(node="c"))
    anywhere = sim.submit(concurrency=limit, tasks=2)
    sim.run_for(1)
    sim.crash("c", back_s=10_000, power=True)
    assert sim.until_ended(anywhere, 20).state == "succeeded"


def test_work_with_a_lower_maximum_does_not_hold_up_the_others():
    sim = _cluster(1)
    sim.running(concurrency=(Concurrency("api", 1, per_ms=RATE.per_ms),), tasks=4, priority=90)
    raised = sim.submit(concurrency=(RATE,), tasks=2 * (RATE.max - 1))
    assert sim.until_ended(raised, 15).state == "succeeded"


def test_a_customer_at_a_daily_limit_does_not_hold_up_the_others():
    sim = _cluster(1)
    shared, daily = Concurrency("api", 1, per_ms=5000), Concurrency("ann", 1, per_ms=86_400_000)
    sim.running(concurrency=(shared, daily))
    for _ in range(20):
        sim.submit(concurrency=(shared, daily))
    others = [sim.submit(concurrency=(shared,)) for _ in range(2)]
    assert {sim.job(job_id).state for job_id in others} == {"waiting"}
    assert {sim.until_ended(job_id, 12).state for job_id in others} == {"succeeded"}
    sim.monitor.derived()
