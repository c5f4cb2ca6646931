"""Which attempts a node hands over to its pool, and what they cost the node."""

from __future__ import annotations

import sys

import pytest

from actors.core.scheduling.pool_report import report_pools
from actors.core.supervisor.supervisor_protocol import NOT_STARTED_IN_TIME, SUPERVISOR_SCHEMA
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.gpu import GpuRequest
from actors.model.resources import Resources
from actors.model.spec import Placement, Retry
from tests.unit.pools.holder import GIB, Holder

HERE = Placement()


def first(job_id):
    return keys.attempt(job_id, 0, 1)


def test_an_attempt_in_a_pool_takes_nothing_of_its_node():
    node = Holder()
    before = node.submit(HERE)
    large = node.submit(resources=Resources(64_000, 256 * GIB), gpu=GpuRequest(8))
    launch = node.pool.launches[first(large)]
    assert (launch.cpu_milli, launch.pool.gpus, launch.gpus) == (64_000, 8, ())

    node.local.end(first(before))
    after = node.submit(HERE, resources=Resources(1000, GIB))
    assert list(node.local.launches) == [first(after)]

    node.pool.end(first(large))
    node.settle()
    assert (node.given.job(large).state, node.room.used, node.pool.launches) == ("succeeded", 0, {})


def test_ahead_limits_the_waiting_attempts_and_slots_limits_all():
    node = Holder(slots=3, ahead=2)
    jobs = [node.submit() for _ in range(4)]
    assert (len(node.pool.launches), node.room.waiting) == (2, 2)
    assert "`ahead` allows (2)" in node.reasons(jobs[2])["pool_full"]

    for job_id in jobs[:2]:
        node.pool.start(first(job_id))
    node.settle()
    assert (len(node.pool.launches), node.room.waiting) == (3, 1)
    assert node.reasons(jobs[3]) == {"pool_full": "pool big: all 3 slots are in use"}

    node.pool.end(first(jobs[2]), "spawn")
    node.settle()
    assert list(node.pool.launches) == [first(jobs[0]), first(jobs[1]), first(jobs[3])]


def test_a_supervisor_names_the_schema_of_its_release():
    assert SUPERVISOR_SCHEMA == SCHEMA


def test_a_supervisor_of_the_previous_release_gets_new_attempts():
    node = Holder()
    node.pool.claim_to_be(schema=0)
    node.restart()
    assert first(node.submit()) in node.pool.launches


def test_an_old_supervisor_only_finishes_its_attempts():
    node = Holder()
    running = node.submit()
    node.pool.start(first(running))
    node.pool.claim_to_be(schema=0, capabilities=("secrets",))
    node.restart()
    waiting = node.submit()
    assert list(node.pool.launches) == [first(running)]
    assert "from an old release" in str(node.reasons(waiting))

    node.pool.claim_to_be(
        schema=SUPERVISOR_SCHEMA
    )  # the port replaces an idle one when it connects
    node.pool.end(first(running))
    node.settle()
    assert node.given.job(running).state == "succeeded"
    assert list(node.pool.launches) == [first(waiting)]


def test_priorities_hold_for_attempts_that_are_not_handed_over_yet():
    node = Holder(ahead=1)
    waiting, _, urgent = node.submit(), node.submit(), node.submit(priority=90)
    node.pool.start(first(waiting))
    node.settle()
    assert list(node.pool.launches) == [first(waiting), first(urgent)]


@pytest.mark.parametrize("fault", [Holder.restart, lambda node: node.pool.break_link()])
def test_the_counts_and_the_reasons_for_waiting_survive_a_new_link(fault):
    node = Holder(ahead=2)
    running, waiting, *_ = [node.submit() for _ in range(5)]
    node.pool.start(first(running))
    node.pool.wait(first(waiting), "no machine has a GPU")
    node.settle()
    fault(node)
    node.settle()
    assert (len(node.pool.launches), node.room.used, node.room.waiting) == (3, 3, 2)
    assert node.link.waits_for(first(running)) is None
    assert node.link.waits_for(first(waiting)) == "no machine has a GPU"
    assert set(node.pool.configured[-1].attempts) == set(node.pool.launches)


@pytest.mark.parametrize(
    ("spec", "why"),
    [
        ({"resources": Resources(4001)}, "needs 4.001 cpu, but the pool's `largest` allows 4"),
        ({"resources": Resources(0, 2 * GIB)}, "needs 2048 MiB memory, but"),
        ({"gpu": GpuRequest(1)}, "needs 1 GPU, but the pool's `largest` allows 0"),
        ({"type": "container"}, "Ray runs no containers"),
    ],
)
def test_a_job_that_can_never_run_stays_queued_and_delays_no_other(spec, why):
    node = Holder(ahead=1, largest={"cpu": 4, "memory": "1GiB", "gpu": 0})
    unfit, fitting = node.submit(**spec), node.submit(resources=Resources(4000, GIB))
    node.submit()
    assert list(node.pool.launches) == [first(fitting)]
    assert why in node.reasons(unfit)["pool_unfit"]
    (report,) = report_pools(node.state, node.scheduler.rooms, list(node.scheduler.queued))
    assert (report.queued, report.unfit) == (2, 1)


def test_a_job_for_an_unknown_pool_runs_nowhere():
    node = Holder()
    typo = node.submit(Placement(pool="bgi"))
    assert not node.pool.launches
    assert not node.local.launches
    assert node.reasons(typo)["pool_unknown"].endswith("the pools are: big")


def test_a_pool_with_a_problem_keeps_its_attempts_and_gets_no_new_ones():
    node = Holder(is_reached=False)
    running = node.submit()
    assert (node.room.problem, node.pool.launches) == ("connecting", {})
    node.pool.report()
    node.settle()
    node.pool.report("unreachable", "it is down")
    node.settle()
    queued = node.submit()
    assert list(node.pool.launches) == [first(running)]
    assert node.reasons(queued) == node.reasons(running) == {"pool_problem": "pool big: it is down"}
    node.pool.report()
    node.settle()
    assert first(queued) in node.pool.launches


def test_a_credential_reaches_the_supervisor_whenever_it_is_stored():
    node = Holder(is_reached=False, ray={"address": "http://head", "token": {"secret": "ray"}})
    assert (node.room.problem, node.pool.configured) == ("secret", [])
    assert "`jobctl secret put ray`" in node.room.detail
    for value in ("old", "old", "new"):
        node.secrets["ray"] = value
        node.settle()
    assert [each.credentials.by_variable["ray"] for each in node.pool.configured] == ["old", "new"]
    assert node.room.problem == "connecting"


def test_the_pool_gets_the_rest_of_the_schedule_timeout():
    node = Holder(is_reached=False)
    job_id = node.submit(schedule_timeout_ms=60_000, retry=Retry(max_attempts=2))
    node.settle(20)
    node.pool.report()
    node.settle()
    assert node.pool.launches[first(job_id)].pool.start_within_ms == pytest.approx(40_000, abs=500)
    node.pool.end(first(job_id), "killed", kill_reason=NOT_STARTED_IN_TIME, detail="no GPU")
    node.settle()
    job = node.given.job(job_id)
    assert (job.state, job.fails, job.reason) == ("scheduled", 1, "schedule_timeout")
    assert job.detail == "it did not start in pool big in time: no GPU"


def test_a_job_that_times_out_before_its_handover_names_its_pool():
    node = Holder(is_reached=False)
    job_id = node.submit(schedule_timeout_ms=10_000)
    node.given.due(keys.job(job_id))
    job = node.given.job(job_id)
    assert (job.state, job.reason) == ("failed", "schedule_timeout")
    assert job.detail == "it was still queued for pool big when schedule_timeout expired"


def test_an_ended_attempt_shows_when_the_pool_started_it():
    node = Holder()
    job_id = node.submit()
    node.settle(60)
    node.pool.end(first(job_id), started_ms=5_000, ended_ms=7_000)  # by another machine's clock
    node.settle()
    (summary,) = node.given.job(job_id).last
    assert summary.ended_ms - summary.started_ms == 2_000


def calls_for_a_local_job(held):
    """Count the function calls that a local job causes while the pool holds so many attempts."""
    node = Holder(slots=held, ahead=held)
    node.submit(tasks=2 * held)
    assert len(node.pool.launches) == held
    calls = []
    sys.setprofile(lambda *event: calls.append(None))
    try:
        job_id = node.given.accept(argv=("true",))
        node.pass_time()
        node.local.end(first(job_id))
        node.pass_time()
    finally:
        sys.setprofile(None)
    assert node.given.job(job_id).state == "succeeded"
    return len(calls)


@pytest.mark.slow
def test_a_local_job_costs_the_same_however_many_attempts_the_pool_has():
    calls_for_a_local_job(3)  # the first job fills caches
    assert calls_for_a_local_job(300) <= 1.05 * calls_for_a_local_job(3)


def test_slot_actors_are_added_on_demand_and_used_again():
    node = Holder()
    for _ in range(3):
        node.pool.end(first(node.submit()))
        node.settle()
    assert [row.address for row in node.host.inspect() if "slot" in row.address] == ["/slot/0"]


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize(("many", "other"), [(GpuRequest(1), None), (None, GpuRequest(1))])
def test_ahead_counts_attempts_with_and_without_gpus_separately(many, other, is_restarted):
    node = Holder(ahead=2)
    sweep = [node.submit(gpu=many) for _ in range(3)]
    if is_restarted:
        node.restart()
    others = [node.submit(gpu=other) for _ in range(3)]
    assert set(node.pool.launches) == set(map(first, sweep[:2] + others[:2]))
    assert "`ahead` allows (2)" in node.reasons(sweep[2])["pool_full"]

    node.pool.start(first(sweep[0]))
    node.settle()
    assert set(node.pool.launches) == set(map(first, sweep + others[:2]))
