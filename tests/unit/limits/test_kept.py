"""Finished jobs and runs stay in the store for two weeks, so that they can be run again."""

from __future__ import annotations

import pytest

from actors import addresses, limits
from actors.controllers.jobs import JobHome
from tests.integration.node_process import Refused
from tests.unit.limits.kept import DAY_S, HOUR_S, half_failed, ran, rerun
from tests.unit.limits.node import STEP
from tests.unit.limits.runs import finish, put, trigger


@pytest.mark.limits("FINISHED_KEEP_S")
def test_a_job_can_be_retried_for_two_weeks(node) -> None:
    job_id = ran(node, code=1)
    node.pass_time(limits.FINISHED_KEEP_S - 60)
    again = node.call("POST", f"/jobs/{job_id}/retry")["id"]
    node.pass_time(60)
    assert node.stored("job") == [again]
    with pytest.raises(Refused):
        node.call("POST", f"/jobs/{job_id}/retry")


def test_a_failed_rerun_holds_the_run_whose_steps_it_reused(node) -> None:
    first = half_failed(node)
    node.pass_time(10 * DAY_S)
    second = finish(node, rerun(node, first), code=1)["id"]
    node.pass_time(10 * DAY_S)
    third = finish(node, rerun(node, second))["id"]
    assert len(node.stored("job")) == 4, "the first step ran once"
    node.pass_time(10 * DAY_S)
    assert (node.stored("run"), len(node.stored("job"))) == ([third], 1)


@pytest.mark.slow
@pytest.mark.limits(KEPT_BYTES=40_000, TERMINAL_KEEP_JOBS=1)
def test_a_job_that_fails_every_minute_displaces_only_itself(node) -> None:
    nightly = {ran(node, code, name="nightly") for code in (0, 1)}
    noisy = [ran(node, 1, name="noisy") for _ in range(25)]
    node.pass_time(HOUR_S)
    kept = set(node.stored("job"))
    assert 10 < len(kept) < 20
    assert kept == nightly | set(noisy[2 - len(kept) :])


@pytest.mark.slow
@pytest.mark.limits(KEPT_RUNS=3)
def test_the_number_of_kept_runs_is_bounded(node) -> None:
    put(node, "p", a=STEP)
    runs = []
    for _ in range(5):
        runs.append(finish(node, trigger(node, "p"))["id"])
        node.pass_time(HOUR_S)
    assert node.stored("run") == runs[-2:]  # their definition takes some of the third's place
    assert len(node.stored("job")) == 2


@pytest.mark.slow
@pytest.mark.limits(KEPT_BYTES=30_000)
def test_a_run_counts_with_its_jobs_and_displaces_nothing_if_it_is_too_large(node) -> None:
    small = half_failed(node)
    put(node, "p", each=STEP | {"map": {"over": list(range(8))}})
    finish(node, trigger(node, "p"), code=1)
    node.pass_time(HOUR_S)
    assert node.stored("run") == [small]


def test_a_rescan_reads_only_the_tasks_of_unfinished_jobs(node, monkeypatch) -> None:
    finished, unfinished = node.submit(tasks=2), node.submit(tasks=2)
    node.pass_time(0)
    node.call("POST", f"/jobs/{finished}/cancel", {})
    node.pass_time(DAY_S)
    assert len(node.stored("task")) == 4
    state, home, read = node.node.state, node.actors.get(addresses.HOME, JobHome), set()

    def rescan() -> None:
        with monkeypatch.context() as patch:
            patch.setattr(state, "get", lambda key, get=state.get: read.add(key) or get(key))
            home.rescan()

    node.do(rescan)
    assert {key.split("/")[1] for key in read if key.startswith("task/")} == {unfinished}
    assert state.jobs.counts() == {"cancelled": 1, "running": 1}
