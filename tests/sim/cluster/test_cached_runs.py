"""Runs whose jobs are born finished keep their invariants on a cluster under random faults."""

from __future__ import annotations

from collections import Counter

import pytest

from tests.sim.cluster.machine import Machine
from tests.sim.cluster.runs import RunCampaign, draw_pipeline
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.simulation import run_seed


class CachedRuns(RunCampaign):
    """Every step that can be cached is cached."""

    def _draw(self, name):
        pipeline = draw_pipeline(self.rng, name)
        for step in (*pipeline["jobs"].values(), *pipeline.get("finally", {}).values()):
            if "type" in step and "tasks" not in step:
                step["cache"] = self.rng.choice(("5s", "1h"))
        return pipeline


def test_one_seed_breaks_no_invariant(monkeypatch) -> None:
    monkeypatch.setattr(Machine, "watches_health", True)
    assert not run_seed(21, 3, SharedOrder, CachedRuns).text


@pytest.mark.slow
def test_cached_runs_survive_the_faults_of_their_cluster(monkeypatch) -> None:
    monkeypatch.setattr(Machine, "watches_health", True)
    coverage: Counter[str] = Counter()
    for seed in range(2):
        outcome = run_seed(seed, 3, SharedOrder, CachedRuns)
        assert not outcome.letter, f"seed {seed}: {outcome.text}"
        coverage.update(outcome.coverage)
    assert coverage["step succeeded (cached)"]
