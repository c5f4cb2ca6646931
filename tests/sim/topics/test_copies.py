"""The copies of partitions hold through their faults, and each planted bug is seen."""

from __future__ import annotations

from collections import Counter

import pytest

from tests.sim.cluster.bugs import planted
from tests.sim.topics.bugs import BUGS
from tests.sim.topics.scenarios import SCENARIOS
from tests.sim.topics.simulation import run_seed, small_appends
from tests.sim.violation import ViolationError


@pytest.mark.parametrize("name", SCENARIOS)
def test_scenario(name: str) -> None:
    with small_appends():
        SCENARIOS[name]()


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_breaks_an_invariant(name: str) -> None:
    bug = BUGS[name]
    with small_appends(), planted(bug), pytest.raises(ViolationError, match=r"^T[12]|port"):
        SCENARIOS[bug.scenario]()


def test_the_first_seed_breaks_no_invariant() -> None:
    assert not run_seed(0).text


@pytest.mark.slow
@pytest.mark.usefixtures("traced")
def test_a_seed_repeats() -> None:
    assert run_seed(0).trace_hash == run_seed(0).trace_hash != ""


@pytest.mark.slow
def test_partitions_survive_random_faults() -> None:
    coverage: Counter[str] = Counter()
    for outcome in map(run_seed, range(1, 7)):
        assert not outcome.letter, f"seed {outcome.seed}: {outcome.text}"
        coverage.update(outcome.coverage)
    assert coverage["repeat"] and coverage["files removed"]
