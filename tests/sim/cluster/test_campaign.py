"""A slice of the campaign: clusters under random faults, and the same seed is the same run."""

from __future__ import annotations

from collections import Counter

import pytest

from tests.sim.cluster.next_door import Doors
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.simulation import run_seed
from tests.sim.cluster.tempo_order import TempoOrder, ThreeVoters

_THREE = range(3000, 3002)
_FIVE = range(5001, 5002)  # what a slot could not start while cut off was taken for gone


def test_one_seed_breaks_no_invariant() -> None:
    assert not run_seed(7, 3, TempoOrder).text


def test_one_seed_of_requests_from_node_to_node() -> None:
    Doors(0).run()


@pytest.mark.slow
@pytest.mark.parametrize("order", [SharedOrder, TempoOrder])
def test_clusters_survive_their_faults(order: type[SharedOrder]) -> None:
    coverage: Counter[str] = Counter()
    runs = [*((s, 5, order) for s in _FIVE), *((s, 3, order) for s in _THREE)]
    outcomes = [run_seed(*run) for run in runs]
    for (_, size, _), outcome in zip(runs, outcomes, strict=True):
        assert not outcome.letter, f"seed {outcome.seed} of {size} nodes: {outcome.text}"
        coverage.update(outcome.coverage)
    for what in ("jobd:node:lost", "jobd:node:draining", "evicted", "job succeeded (exit)"):
        assert coverage[what], f"no seed had {what}"


@pytest.mark.slow
def test_clusters_with_workers_survive_their_faults() -> None:
    for outcome in (run_seed(seed, 5, ThreeVoters) for seed in (102, 104)):
        assert not outcome.letter, f"seed {outcome.seed}: {outcome.text}"


@pytest.mark.slow
@pytest.mark.usefixtures("traced")
def test_the_same_seed_is_the_same_run() -> None:
    traces = [run_seed(7, 3, TempoOrder).trace_hash for _ in range(2)]
    assert traces[0] == traces[1] != ""
