"""Steered jobs in the model checker."""

import pytest

from tests.sim.jobs.search import sweep
from tests.sim.jobs.steered import STEERED_JOBS


def test_the_first_seeds_break_no_invariant():
    assert sweep(0, 3, model=STEERED_JOBS).found == []


@pytest.mark.slow
def test_the_invariants_hold():
    swept = sweep(0, 60, model=STEERED_JOBS)
    assert swept.found == []
    assert all(swept.coverage[f"first at a {key} key: pending"] for key in ("free", "full"))
    assert swept.coverage["hold of a running job"]
    assert swept.coverage["displaced job"] and swept.coverage["displaced task"]


# Few seeds find these bugs.
SEARCHED_FROM = {
    "asker_unchecked": 6,
    "holder_unchecked": 5,
    "mark_kept": 5,
    "hold_ignores_tasks": 132,
    "place_forgotten": 5,
}


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("name", STEERED_JOBS.bugs)
def test_a_planted_bug_is_seen(name):
    first, bug = SEARCHED_FROM.get(name, 0), STEERED_JOBS.bugs[name]
    (found,) = sweep(first, first + 500, bug, stop=True, model=STEERED_JOBS).found
    assert sweep(found.seed, found.seed + 1, model=STEERED_JOBS).found == []
