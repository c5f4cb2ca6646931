"""The home of a run dies, or is cut off, while the run goes on: the others go on with it.

`python -m tests.sim.cluster.runs` goes on with drawn pipelines under random faults.
"""

from __future__ import annotations

from collections import Counter
from typing import Any
from unittest import mock

import pytest

from actors import addresses
from actors.core.ownership.homes import ranks
from actors.homes.pipeline_run import PipelineRun
from actors.model import keys
from actors.model.run import RUN_TERMINAL
from tests.sim.cluster.run_bugs import BUGS, planted
from tests.sim.cluster.runs import live
from tests.sim.cluster.scenarios import _Cluster
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.violation import ViolationError

_JOB = {"type": "command", "cmd": "400:0", "node_lost": "requeue"}
_SEEDS = range(20, 23)
_STEPS = ("a", "b", "c", "d", "e", "f")
_PIPELINE = {
    "name": "p",
    "jobs": {
        name: {**_JOB, **({"needs": [_STEPS[i - 1]]} if i else {})} for i, name in enumerate(_STEPS)
    },
    "finally": {"z": _JOB},
}


class _Run(_Cluster):
    """A cluster on which a chain of six steps runs."""

    def __init__(self, pipeline: dict[str, Any] = _PIPELINE) -> None:
        super().__init__()
        begun: list[str] = []
        self.clients.put_pipeline(pipeline)
        self.wait(lambda: not self.clients.waiting, 10)
        self.clients.trigger("p", begun.append)
        self.wait(lambda: bool(begun), 10)
        self.run_id = begun[0]
        self.wait(lambda: self.state_of("b") == "running", 30)
        self.home = ranks(self.monitor.truth, tuple(self.machines), keys.run(self.run_id))[0]

    def state_of(self, name: str) -> str:
        entry = self.monitor.truth.get(keys.step(self.run_id, name))
        return entry.noun.state if entry is not None else ""

    @property
    def run(self) -> Any:
        entry = self.monitor.truth.get(keys.run(self.run_id))
        return entry.noun if entry is not None else None

    def require_end(self) -> None:
        self.wait(lambda: self.run.state in RUN_TERMINAL, 90)
        assert self.run.state == "succeeded", self.run.detail
        jobs = Counter(e.noun.step for _, e in self.monitor.truth.scan("job/"))
        assert jobs == Counter([*_STEPS, "z"])
        self.monitor.derived()


@pytest.mark.parametrize("power", [False, True], ids=["kill", "power"])
def test_the_others_go_on_with_a_run_whose_home_is_gone(power: bool) -> None:
    sim = _Run()
    sim.crash(sim.home, back_s=10_000, power=power)
    sim.require_end()


def test_a_home_that_is_cut_off_starts_nothing_twice() -> None:
    sim = _Run()
    sim.isolate(sim.home)
    sim.require_end()


@pytest.mark.slow
@pytest.mark.parametrize("order", [SharedOrder, TempoOrder])
def test_runs_survive_the_faults_of_their_cluster(order: type[SharedOrder]) -> None:
    coverage: Counter[str] = Counter()
    for outcome in (live(seed, order=order) for seed in _SEEDS):
        assert not outcome.letter, f"seed {outcome.seed}: {outcome.text}"
        coverage.update(outcome.coverage)
    for what in ("jobd:node:lost", "step succeeded (map)", "run cancelled (cancelled)"):
        assert coverage[what], f"no seed had {what}"


def _the_home_decides_from_outdated_steps() -> None:
    """The home misses changes of steps, so another voter starts the next step in its place."""
    sim = _Run()
    view = sim.machines[sim.home].process.actor(addresses.RUNS).view

    def except_at_the_home(method):
        return lambda entity, *args: () if entity.view is view else method(entity, *args)

    deaf = {name: except_at_the_home(getattr(PipelineRun, name)) for name in ("update", "decide")}
    with mock.patch.multiple(PipelineRun, **deaf):
        sim.wait(lambda: sim.state_of("c") == "running", 30)
        sim.run_for(0.2)  # the home has applied that commit by now
    sim.require_end()


def _a_run_is_stopped_while_a_job_runs() -> None:
    sim = _Run({**_PIPELINE, "finally": {}})
    sim.clients.ask(lambda gateway: gateway.pipelines.stop(sim.run_id, "please"))
    sim.wait(lambda: sim.run.state == "cancelled", 30)


def _a_job_ends_while_nothing_else_changes() -> None:
    slow = {**_PIPELINE["jobs"]["b"], "cmd": "8000:0"}
    _Run({**_PIPELINE, "jobs": {**_PIPELINE["jobs"], "b": slow}}).require_end()


# bug → the scenario that shows it, and the invariant that breaks
_SHOWN_BY = {
    "standing_trusted": (_the_home_decides_from_outdated_steps, "C-t"),
    "retry_outlives_run": (_a_run_is_stopped_while_a_job_runs, "C-s"),
    "ends_untold": (_a_job_ends_while_nothing_else_changes, "C-j"),
}


@pytest.mark.parametrize("name", BUGS)
def test_a_scenario_passes_until_its_bug_is_planted(name: str) -> None:
    scenario, invariant = _SHOWN_BY[name]
    scenario()
    with planted(name), pytest.raises(ViolationError) as found:
        scenario()
    assert found.value.invariant == invariant
