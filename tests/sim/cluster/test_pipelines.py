"""The home of a run dies, or is cut off, while the run goes on: the others go on with it.

`python -m tests.sim.cluster.runs` goes on with drawn pipelines under random faults.
"""

from __future__ import annotations

from collections import Counter
from unittest import mock

import pytest

from actors import addresses
from actors.controllers.pipeline_run import PipelineRun
from actors.core import hand_over
from tests.sim.cluster.chain import PIPELINE, ChainRun
from tests.sim.cluster.run_bugs import BUGS, planted
from tests.sim.cluster.runs import live
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.marks import slow_except
from tests.sim.violation import ViolationError

_SEEDS = range(20, 23)


@pytest.mark.parametrize("power", slow_except([False, True], False), ids=["kill", "power"])
def test_the_others_go_on_with_a_run_whose_home_is_gone(power: bool) -> None:
    sim = ChainRun()
    sim.crash(sim.home, back_s=10_000, power=power)
    sim.require_end()


@pytest.mark.slow
def test_a_home_that_is_cut_off_starts_nothing_twice() -> None:
    sim = ChainRun()
    sim.isolate(sim.home)
    sim.require_end()


def test_one_seed_breaks_no_invariant() -> None:
    assert not live(21).text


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
    sim = ChainRun()
    view = sim.machines[sim.home].process.actor(addresses.RUNS).view

    def except_at_the_home(method):
        return lambda entity, *args: () if entity.view is view else method(entity, *args)

    deaf = {name: except_at_the_home(getattr(PipelineRun, name)) for name in ("update", "decide")}
    with mock.patch.multiple(PipelineRun, **deaf):
        sim.wait(lambda: sim.state_of("c") == "running", 30)
        sim.run_for(0.2)  # the home has applied that commit by now
    sim.require_end()


def _a_run_is_stopped_while_a_job_runs() -> None:
    sim = ChainRun({**PIPELINE, "finally": {}})
    sim.clients.ask(lambda gateway: gateway.pipelines.stop(sim.run_id, "please"))
    sim.wait(lambda: sim.run.state == "cancelled", 30)


@mock.patch.object(hand_over, "receiver_for", lambda *_: "")  # a hand-over would tell the run
def _a_job_ends_while_nothing_else_changes() -> None:
    slow = {**PIPELINE["jobs"]["b"], "cmd": "8000:0"}
    ChainRun({**PIPELINE, "jobs": {**PIPELINE["jobs"], "b": slow}}).require_end()


# bug → the scenario that shows it, and the invariant that breaks
_SHOWN_BY = {
    "standing_trusted": (_the_home_decides_from_outdated_steps, "C-t"),
    "retry_outlives_run": (_a_run_is_stopped_while_a_job_runs, "C-s"),
    "ends_untold": (_a_job_ends_while_nothing_else_changes, "C-j"),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_scenario_passes_until_its_bug_is_planted(name: str) -> None:
    scenario, invariant = _SHOWN_BY[name]
    scenario()
    with planted(name), pytest.raises(ViolationError) as found:
        scenario()
    assert found.value.invariant == invariant
