"""Ended jobs wait for the history, within a bound; it goes on after any crash."""

from __future__ import annotations

from functools import partial

import pytest

from actors import addresses, limits
from actors.core.history.history import Position
from actors.core.history.history_port import CatchUp, HistoryLost, Stored
from actors.model import keys
from actors.model.job import TERMINAL
from tests.sim.node import history as sim_history
from tests.sim.node.driving import started, state_of, submit, with_
from tests.sim.node.pipeline_boundaries import Life
from tests.sim.node.simulation import Simulation

LONG_S = limits.TERMINAL_KEEP_S + 100.0
pytestmark = pytest.mark.limits(FINISHED_KEEP_S=limits.TERMINAL_KEEP_S)


def has_ended(sim: Simulation, job_id: str) -> bool:
    return state_of(sim, keys.job(job_id)) in TERMINAL


def run_jobs(sim: Simulation, count: int) -> list[str]:
    jobs = [submit(sim, with_(argv=("10:0",))).job_id for _ in range(count)]
    for job_id in jobs:
        assert sim.run_until(partial(has_ended, sim, job_id), 20.0)
    return jobs


def record(sim: Simulation) -> None:
    sim.machine.host.tell(addresses.HISTORY, CatchUp())
    sim.run_until(lambda: False, 5.0)


def kept(sim: Simulation, jobs: list[str]) -> list[str]:
    return [job_id for job_id in jobs if sim.node.state.get(keys.job(job_id)) is not None]


@pytest.mark.slow
def test_ended_jobs_wait_until_the_history_has_them(monkeypatch: pytest.MonkeyPatch) -> None:
    sim = started(3)
    monkeypatch.setattr(sim_history, "_DEATHS", 1.0)
    jobs = run_jobs(sim, 4)
    sim.run_until(lambda: False, LONG_S)
    assert kept(sim, jobs) == jobs
    history = sim.node.actor(addresses.HISTORY)
    assert history.lag_s(sim.machine.host.clock.now_ms()) == pytest.approx(
        LONG_S - limits.TERMINAL_KEEP_S / 2, abs=5
    )
    monkeypatch.setattr(sim_history, "_DEATHS", 0.0)
    assert sim.run_until(lambda: not kept(sim, jobs), 100.0)
    assert history.lag_s(sim.machine.host.clock.now_ms()) == 0.0
    assert all(sim.machine.history.has["job", job_id] == 1 for job_id in jobs)
    assert sim.node.actor(addresses.EVICTOR).gates["job"].unrecorded == 0


@pytest.mark.slow
@pytest.mark.limits("HISTORY_WAIT_JOBS")
def test_a_history_that_is_down_for_long_costs_records_not_the_store(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    sim = started(3)
    monkeypatch.setattr(sim_history, "_DEATHS", 1.0)
    monkeypatch.setattr(limits, "HISTORY_WAIT_JOBS", 2)
    jobs = run_jobs(sim, 5)
    sim.monitor.deleted.update(jobs)  # that they are deleted without a record is what is tried
    sim.run_until(lambda: False, LONG_S)
    assert len(kept(sim, jobs)) == 2
    assert sim.node.actor(addresses.EVICTOR).gates["job"].unrecorded == 3
    assert "are deleted without being recorded" in caplog.text


def test_writes_that_keep_failing_are_logged_once(caplog: pytest.LogCaptureFixture) -> None:
    sim = started(3)
    for _ in range(3):
        for answer in (HistoryLost("no space"), Stored(Position())):
            sim.machine.host.tell(addresses.HISTORY, answer)
    sim.run_until(lambda: False, 1.0)
    assert caplog.text.count("no space") == 1


def test_a_history_that_begins_anew_gets_what_the_store_still_has(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    sim = started(3)
    monkeypatch.setattr(sim_history, "_DEATHS", 0.0)
    jobs = run_jobs(sim, 3)
    record(sim)
    moved_aside = sim.machine.history.has
    assert moved_aside["job", jobs[0]] == 1
    sim.machine.history.has = type(moved_aside)()
    sim.machine.history.position = Position()
    jobs += run_jobs(sim, 1)
    record(sim)
    assert [sim.machine.history.has["job", job_id] for job_id in jobs] == [1, 1, 1, 1]


def test_the_jobs_are_not_read_again_when_the_history_says_how_far_it_is(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """With 100,000 of them that holds up the node for a second, just after its start."""
    sim = started(3)
    monkeypatch.setattr(sim_history, "_DEATHS", 0.0)
    history, rescans = sim.node.actor(addresses.HISTORY), list[str]()
    monkeypatch.setattr(history, "rescan", lambda: rescans.append("all jobs"))
    (job_id,) = run_jobs(sim, 1)
    record(sim)
    assert sim.machine.history.has["job", job_id] == 1
    assert rescans == []


def test_an_evictor_that_restarts_is_told_how_far_history_is(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    sim = started(3)
    monkeypatch.setattr(sim_history, "_DEATHS", 0.0)
    run_jobs(sim, 1)
    record(sim)
    before = sim.node.actor(addresses.EVICTOR)
    assert before.gates["job"].recorded > 0
    monkeypatch.setattr(sim.monitor, "derived", lambda: None)  # N-k: no actor crashes
    monkeypatch.setattr(before, "decide", lambda: 1 / 0)
    run_jobs(sim, 1)
    assert sim.run_until(lambda: sim.node.actor(addresses.EVICTOR) is not before, 5.0)
    sim.run_until(lambda: False, 0.5)
    assert sim.node.actor(addresses.EVICTOR).gates["job"].recorded == before.gates["job"].recorded


@pytest.mark.slow
def test_an_ended_run_waits_for_the_history_and_its_jobs_for_the_run(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(sim_history, "_DEATHS", 1.0)
    life = Life(None)
    life.live()
    sim, jobs = life.sim, [keys.last(key) for key, _ in life.sim.node.state.scan("job/")]
    sim.run_until(lambda: False, LONG_S)
    assert life.run is not None
    assert kept(sim, jobs) == jobs
    monkeypatch.setattr(sim_history, "_DEATHS", 0.0)
    assert sim.run_until(lambda: life.run is None and not kept(sim, jobs), 200.0)
    assert sim.machine.history.has["run", life.run_id] == 1
    assert sim.node.actor(addresses.EVICTOR).gates["run"].unrecorded == 0


@pytest.mark.slow
def test_while_the_history_is_down_for_long_runs_go_unrecorded_too(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(sim_history, "_DEATHS", 1.0)
    monkeypatch.setattr(limits, "HISTORY_WAIT_RUNS", 0)
    life = Life(None)
    life.live()
    life.sim.monitor.deleted.add(life.run_id)
    gate = life.sim.node.actor(addresses.EVICTOR).gates["run"]
    assert life.sim.run_until(lambda: gate.unrecorded == 1, LONG_S)
    assert life.run is None
    assert "the oldest finished runs are deleted without being recorded" in caplog.text
