"""A concurrency key has one order, whether its jobs are `pending` or `waiting`."""

from __future__ import annotations

import random
from functools import partial

import pytest

from actors import addresses
from actors.core.job import steering
from actors.model import keys
from actors.model.spec import Concurrency, Placement
from tests.sim.marks import slow_except
from tests.sim.node.driving import ask, started, state_of, submit, with_

pytestmark = pytest.mark.sampled

KEY, OTHER = Concurrency("card", 1), Concurrency("other", 1)


def _keyed(sim, ms=50, **changes):
    return submit(sim, with_(**{"concurrency": (KEY,), "argv": (f"{ms}:0",)} | changes)).job_id


def _sweep(sim, first_ms=3000):
    """Submit four jobs while their key is free, and return the three that stay `pending`."""
    for _ in range(2):
        submit(sim, with_(argv=("1000:0",)))
    _keyed(sim, first_ms)
    rest = [_keyed(sim) for _ in range(3)]
    assert sim.run_until(lambda: sim.node.state.count("permit") == 1, 10.0)
    assert {state_of(sim, keys.job(each)) for each in rest} == {"pending"}
    return rest


def _asstarted(sim, jobs):
    def start_ms(job_id):
        return sim.node.state.get(keys.job(job_id)).record.started_ms

    assert sim.run_until(lambda: all(map(start_ms, jobs)), 60.0)
    return sorted(jobs, key=start_ms)


def _steer(sim, job_id, change):
    ask(sim, sim.node.gateway.jobs.steer(job_id, change, None))


@pytest.mark.parametrize("seed", slow_except(range(6), 0))
def test_priorities_and_next_decide(seed):
    sim, r = started(seed), random.Random(seed)
    priorities = dict.fromkeys(_sweep(sim), 50)
    for priority in r.choices((10, 50, 70, 95), k=4):
        preempt = r.random() < 0.5  # such a job stands in another line
        priorities[job_id := _keyed(sim, priority=priority, preempt=preempt)] = priority
        assert state_of(sim, keys.job(job_id)) == "waiting"
    moved, lowered, held = r.sample(list(priorities), 3)
    _steer(sim, moved, steering.move_to_front)
    _steer(sim, lowered, partial(steering.update, priority=5))
    _steer(sim, held, steering.hold)
    priorities |= {moved: 101, lowered: 5}
    del priorities[held]
    expected = sorted(priorities, key=lambda each: -priorities[each])
    listed = sim.node.actor(addresses.SCHEDULER).explainer.list_queue(50).jobs
    assert _asstarted(sim, expected) == expected
    assert [each for each in listed if each in priorities] == expected


def test_a_job_does_not_age_behind_its_key():
    sim = started()
    sweep = _sweep(sim, 130_000)
    sim.machine.host.run_for(125.0)
    jobs = [_keyed(sim, priority=51, preempt=True), *sweep]
    assert _asstarted(sim, jobs) == jobs


@pytest.mark.parametrize(
    "obstacle", [{"placement": Placement(node="away")}, {"concurrency": (KEY, OTHER)}]
)
def test_a_job_that_cannot_start_does_not_block_its_key(obstacle):
    sim = started()
    sweep = _sweep(sim)
    _keyed(sim, 600_000, concurrency=(OTHER,))
    for _ in range(20):
        _keyed(sim, priority=95, **obstacle)
    jobs = [*sweep, _keyed(sim)]
    assert _asstarted(sim, jobs) == jobs
