"""A job supervisor that is dormant while the node doesn't need it."""

from __future__ import annotations

import pytest

from actors import addresses, limits
from actors.core.supervisor.supervisor_protocol import GpuWorkers
from actors.execution.supervisor_link import LinkLost, Reach
from actors.model import keys
from actors.model.gpu import WORKER_PREFIX, GpuWorker
from actors.model.spec import Placement
from tests.unit.pools.holder import UPKEEP_S, Holder

LINK = addresses.supervisor("command")


def test_the_job_type_is_offered_and_its_first_job_starts_the_supervisor():
    node = Holder(is_unused=True)
    assert (node.local.links, "command" in node.scheduler.room.capacity.executors) == (0, True)
    job_id = node.submit(Placement())
    assert (node.local.links, list(node.local.launches)) == (1, [keys.attempt(job_id, 0, 1)])


def test_an_attempt_in_the_store_starts_the_supervisor():
    node = Holder(is_unused=True)
    attempt = node.given.claim(node.given.accept(), session_revision=node.session, supervisor="old")
    node.settle()
    assert (node.local.links, node.state.get(attempt)) == (1, None)


def test_the_offer_ends_if_the_supervisor_does_not_start():
    node = Holder(is_unused=True)
    node.local.open = lambda: None
    job_id = node.submit(Placement())
    node.host.tell(LINK, LinkLost())
    node.settle()
    assert "executor" in node.reasons(job_id)


@pytest.mark.limits("SUPERVISOR_IDLE_S")
def test_an_idle_supervisor_exits_and_the_next_job_starts_another():
    node = Holder(may_exit=True)
    node.settle(limits.SUPERVISOR_IDLE_S - 1)
    assert node.local.exits == 0
    node.settle(2)
    assert (node.local.exits, node.local.links, node.scheduler.conditions) == (1, 1, ())
    assert "command" in node.scheduler.room.capacity.executors
    job_id = node.submit(Placement())
    assert list(node.local.launches) == [keys.attempt(job_id, 0, 1)]


def test_a_supervisor_with_an_attempt_stays():
    node = Holder(may_exit=True)
    node.submit(Placement())
    node.settle(3 * limits.SUPERVISOR_IDLE_S)
    assert node.local.exits == 0


def test_a_supervisor_stays_until_it_has_reported_the_exit_of_its_gpu_worker():
    node = Holder(may_exit=True)
    call = keys.attempt("gone", 0, 1)
    node.host.tell(LINK, GpuWorkers((GpuWorker(f"{WORKER_PREFIX}0", 1, "kind", (), call),)))
    node.settle(limits.SUPERVISOR_IDLE_S + 1)
    assert node.local.exits == 0
    node.host.tell(LINK, GpuWorkers())
    node.settle(limits.SUPERVISOR_IDLE_S)
    assert node.local.exits == 1


def test_a_supervisor_returns_for_its_upkeep():
    node = Holder(may_exit=True)
    node.settle(limits.SUPERVISOR_IDLE_S + UPKEEP_S + 1)
    assert (node.local.exits, node.local.links) == (1, 2)
    node.settle(limits.SUPERVISOR_IDLE_S)
    assert node.local.exits == 2


@pytest.mark.parametrize("idle_s", [0, limits.SUPERVISOR_IDLE_S + 1], ids=["before", "after"])
def test_the_offer_follows_the_engine_whenever_the_supervisor_exits(idle_s):
    node = Holder(may_exit=True)
    node.settle(idle_s)
    node.host.tell(LINK, Reach(is_reached=False))
    node.host.run_until(1.5 * limits.SUPERVISOR_IDLE_S)
    job_id = node.submit(Placement())
    assert node.scheduler.conditions and not node.local.launches
    node.host.tell(LINK, Reach(is_reached=True))
    node.settle()
    assert list(node.local.launches) == [keys.attempt(job_id, 0, 1)]


def test_a_machine_that_never_had_an_engine_reports_no_trouble():
    node = Holder(is_unused=True)
    node.host.tell(LINK, Reach(is_reached=False))
    node.settle()
    assert node.scheduler.conditions == ()


def test_a_job_that_arrives_at_any_step_of_the_exit_runs_once():
    undisturbed, exits = Holder(may_exit=True), set()
    undisturbed.host.run_until(lambda: undisturbed.local.exits)
    exit_s = undisturbed.host.clock.monotonic_s()
    for steps in range(-20, 3):
        node = Holder(may_exit=True)
        node.host.run_until(exit_s + steps * node.host.faults.turn_s / 3)
        job_id = node.submit(Placement())
        attempt = keys.attempt(job_id, 0, 1)
        assert (list(node.local.launches), bool(node.state.get(attempt))) == ([attempt], True)
        exits.add(node.local.exits)
    assert exits == {0, 1}
