"""The actor that records health keeps its index up to date from the change feed."""

from __future__ import annotations

from actors import addresses
from actors.controllers.health import HealthWatch
from actors.core.cluster.peers import Peers
from actors.model import keys
from actors.runtime import SimHost
from tests.unit.health.watched import Watched
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import CommittingReplica
from tests.unit.jobs.resuming import NEWEST
from tests.unit.schedule.scheduled import KEY


def test_a_job_that_was_seen_running_counts_when_it_fails():
    world, host = Watched(), SimHost(1)
    world.commit(NEWEST)
    world.sleep_until("2026-06-01T13:00:00Z")
    host.clock.step_ms = world.now - host.clock.now_ms()
    attempt = world.claim(world.jobs[0])
    host.spawn(lambda: CommittingReplica(world), addresses.REPLICA)
    host.spawn(lambda: HealthWatch(world.state, Peers(NODE), list, dict), addresses.HEALTH)
    host.run_for(3)
    world.finish(attempt, "failed", exit_code=7)
    host.run_for(3)
    health = world.state.get(keys.health(KEY)).record
    assert (health.failures, health.problem.detail) == (1, "exit code 7")
