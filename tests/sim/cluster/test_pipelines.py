"""The home of a run dies, or is cut off, while the run goes on: the others go on with it.

`python -m tests.sim.cluster.runs` goes on with drawn pipelines under random faults.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from multiprocessing.pool import Pool
from typing import Any

import pytest

from actors.core.homes import ranks
from actors.model import keys
from actors.model.run import RUN_TERMINAL
from tests.sim.cluster.run_bugs import BUGS, planted
from tests.sim.cluster.runs import live
from tests.sim.cluster.scenarios import _Cluster
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.tempo_order import TempoOrder

_JOB = {"type": "command", "cmd": "400:0", "node_lost": "requeue"}
_SEEDS = range(20, 23)
_HUNTED = range(66, 106)  # until one sees the bug; fewer than 1 in 100 see `standing_trusted`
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

    def __init__(self) -> None:
        super().__init__()
        begun: list[str] = []
        self.clients.put_pipeline(_PIPELINE)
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


@pytest.mark.parametrize("order", [SharedOrder, TempoOrder])
def test_runs_survive_the_faults_of_their_cluster(order: type[SharedOrder], pool: Pool) -> None:
    coverage: Counter[str] = Counter()
    for outcome in pool.map(partial(live, order=order), _SEEDS, chunksize=1):
        assert not outcome.letter, f"seed {outcome.seed}: {outcome.text}"
        coverage.update(outcome.coverage)
    for what in ("jobd:node:lost", "step succeeded (map)", "run cancelled (cancelled)"):
        assert coverage[what], f"no seed had {what}"


@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_seen(name: str) -> None:
    with planted(name):
        assert any(live(seed).letter for seed in _HUNTED)
