"""Which work and which nodes are unhealthy."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core import job
from actors.core.cluster.peers import Peers
from actors.core.dag.stop import stop
from actors.core.health.assess import assess
from actors.core.health.nodes import node_problems
from actors.core.health.results import result_of
from actors.core.health.work_index import WorkIndex
from actors.core.job.work import put
from actors.core.schedule.preview import reasons
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.spec import Placement
from jobd.api.schedules.schedule_views import detail_of
from jobd.node.telemetry.health_metrics import HealthMetrics
from tests.support.nonsense import garble_details
from tests.unit.health.watched import HOUR_MS, Watched
from tests.unit.jobs.given import NODE
from tests.unit.jobs.resuming import NEWEST
from tests.unit.pipelines.world import JOB, World
from tests.unit.schedule.scheduled import KEY, NAME


def test_failures_are_counted_once_until_the_next_success() -> None:
    world = Watched()
    success_ms = world.run(0).success_ms
    health = world.run(*[11] * 20)
    assert (health.failures, health.success_ms) == (20, success_ms)
    assert health.problem is not None
    assert (health.problem.detail, health.problem.node) == ("exit code 11", "pc")
    for rewritten in (world.jobs[0], world.jobs[-1]):
        world.put_job(rewritten, priority=1)
    assert world.look() == health
    assert (world.run(0).failures, world.wait()) == (0, "")


def test_the_api_shows_a_failure_after_its_job_is_gone() -> None:
    world = Watched()
    world.run(0, 1)
    world.commit(Txn((), tuple((keys.job(each), None) for each in world.jobs)))
    world.look()
    entry = world.state.get(KEY)
    assert entry is not None
    shown = detail_of(world.state, NAME, entry, world.now)
    assert ([fire.result for fire in shown.recent], shown.running) == (["failed", "succeeded"], [])
    assert shown.health is not None
    assert shown.health.state == "failed"


def test_the_metric_lasts_until_a_success_or_the_deletion() -> None:
    world = Watched()

    def series() -> list[dict[str, str]]:
        [family] = HealthMetrics(world.state).collect()
        return [sample.labels for sample in family.samples if sample.value == 1]

    for code in (1, 0, 1):
        world.run(code)
        assert series() == [{"kind": "schedule", "name": NAME}] * code
    world.commit(Txn((), ((KEY, None),)))
    world.look()
    assert not series()


@pytest.mark.parametrize(("since", "failures"), [("failed", 1), ("a", 0), ("start", 0)])
def test_a_rerun_that_repeats_no_step_repairs_nothing(since: str, failures: int) -> None:
    world, subject = World({"a": JOB}), keys.pipeline("p")
    index, first = WorkIndex(world.state), world.run_id

    def end(outcome: str) -> None:
        world.go_on()
        if not world.step("a").reused:
            world.end_job("a", outcome)
        world.go_on()
        index.read(keys.run(world.run_id))

    end("succeeded")
    world.begin()
    end("failed")
    world.run_id = first
    world.run_again(since)
    end("succeeded")
    health = assess(world.state, [], subject, index.work_of(subject), world.now)
    assert health is not None
    assert health.failures == failures


def test_a_cancel_repairs_nothing() -> None:
    world = Watched()
    world.run(1)
    world.wait()
    world.commit(job.cancel(world.state, world.jobs[-1], "", world.now))
    assert world.wait(0) == "failed: exit code 1"


@pytest.mark.parametrize(("overlap", "state"), [("skip", "skipped"), ("cancel_previous", "failed")])
@pytest.mark.parametrize("stores_causes", [True, False])
def test_work_that_outlasts_its_period_is_unhealthy(
    overlap: str, state: str, stores_causes: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    world = Watched(overlap=overlap)
    if stores_causes:
        garble_details(monkeypatch)
        world.commit(NEWEST)
    assert not world.wait()
    assert world.wait().startswith(state)


def test_a_run_that_the_next_run_has_cancelled_has_failed() -> None:
    world = World({"a": JOB})
    world.commit(NEWEST)
    world.commit(stop(world.state, world.run_id, "mimsy", world.now, cause="next_run"))
    world.go_on()
    key = keys.run(world.run_id)
    assert result_of(world.state, key, world.state.get(key).record).state == "failed"


def test_a_failed_run_shows_the_log_of_its_fatal_step_whatever_its_detail() -> None:
    may_fail = JOB | {"continue_on_failure": True}
    world = World({"a": may_fail, "b": JOB, "c": may_fail})
    world.go_on()
    for step in "abc":
        world.end_job(step, "failed")
    world.go_on()
    key = keys.run(world.run_id)
    run = replace(world.state.get(key).record, detail="mimsy")
    world.commit(Txn((), (put(key, run),)))
    assert result_of(world.state, key, run).job == world.step("b").job


def test_work_that_no_node_can_run_is_stuck() -> None:
    world = Watched({"placement": Placement(labels={"disk": "large"})})
    assert not world.wait()
    assert world.wait(limits.HEALTH_UNPLACED_S * 1000).startswith("stuck: no node can run it: ")


def test_waiting_counts_for_warn_after_and_the_job_continues() -> None:
    world = Watched({"warn_after_ms": 60_000})
    assert not world.wait()
    assert world.wait(60_000) == "overdue: it has not finished within 1m (warn_after)"
    world.end(world.jobs[0])
    assert not world.wait(0)


def test_overdue_work_names_the_node_that_it_waits_for() -> None:
    world = Watched({"warn_after_ms": 60_000})
    world.lose_node()
    world.wait()
    index, now_ms = WorkIndex(world.state), world.now + 60_000
    index.read(keys.job(world.jobs[0]))
    problem = assess(world.state, [], KEY, index.work_of(KEY), now_ms).problem
    assert "within 1m (warn_after): waiting for node pc, which is away" in problem.detail
    [overlap] = reasons(world.state, NAME, world.schedule, now_ms)
    assert f"job {world.jobs[0]} is unfinished" in overlap["message"]


def test_a_node_may_sleep_for_a_night_but_not_for_days() -> None:
    world = Watched()
    world.lose_node()
    assert not any(world.wait() for _ in range(9))
    world.now += HOUR_MS - 1000
    world.wake()
    attempt = world.claim(world.jobs[0])
    assert not world.wait(1000)
    world.finish(attempt)
    world.lose_node()
    assert not any(world.wait() for _ in range(24))
    assert world.wait() == "stuck: it has waited 1d for node pc, which is away"


@pytest.mark.parametrize("is_only_node", [False, True])
def test_nightly_sleep_does_not_hide_work_that_never_finishes(is_only_node: bool) -> None:
    world, problems = Watched(cron=("0 2 * * *",), catchup=("last", 24 * HOUR_MS)), []
    for _ in range(3):
        world.now = world.schedule.next_ms - HOUR_MS
        if not is_only_node:
            world.lose_node()
            world.wait()
        world.now += 6 * HOUR_MS
        world.wake()
        problems.append(world.wait(0).partition(":")[0])
    assert problems == ["", "skipped", "skipped"]


def test_a_single_node_may_be_suspended_during_a_job() -> None:
    world = Watched()
    world.wait()
    world.claim(world.jobs[0])
    assert not world.wait(HOUR_MS * 3 // 2)
    assert world.last.outcome == "skipped_overlap"


@pytest.mark.parametrize(("mode", "is_broken"), [("last", False), ("none", True)])
def test_a_run_that_an_outage_has_cost_is_a_failure(mode: str, is_broken: bool) -> None:
    world = Watched(cron=("0 2 * * *",), catchup=(mode, 72 * HOUR_MS))
    assert bool(world.wait(44 * HOUR_MS)) == is_broken


@pytest.mark.limits("HEALTH_DETAIL_CHARS")
def test_a_long_cause_is_cut() -> None:
    world = Watched()
    world.wait()
    world.finish(world.claim(world.jobs[0]), "failed", detail="x" * 1000)
    assert len(world.wait(0).removeprefix("failed: ")) == limits.HEALTH_DETAIL_CHARS


def test_an_ordinary_job_has_no_subject() -> None:
    world = Watched()
    assert WorkIndex(world.state).read(keys.job(world.accept(name=NAME))) == ()


def test_a_node_is_unhealthy_by_its_conditions_or_as_a_lost_voter() -> None:
    world, peers = Watched(), Peers(NODE)
    world.lose_node()
    own = {"disk_low": "low", "disk_short": "you could delete a checkpoint"}
    assert list(node_problems(world.state, peers, own, world.now)) == [f"node/{NODE}/disk_short"]
    later_ms = world.now + limits.HEALTH_VOTER_AWAY_S * 1000
    assert list(node_problems(world.state, peers, {}, later_ms)) == [f"node/{NODE}/lost"]
    assert not node_problems(world.state, Peers("the only voter"), {}, later_ms)
