"""Steered jobs in the model checker."""

import pytest

from tests.sim.jobs.search import sweep
from tests.sim.jobs.steered import STEERED_JOBS

pytestmark = pytest.mark.slow


def test_the_invariants_hold():
    swept = sweep(0, 60, model=STEERED_JOBS)
    assert swept.found == []
    assert all(swept.coverage[f"first at a {key} key: pending"] for key in ("free", "full"))
    assert swept.coverage["hold of a running job"]
    assert swept.coverage["displaced job"] and swept.coverage["displaced task"]


@pytest.mark.parametrize("name", STEERED_JOBS.bugs)
def test_a_planted_bug_is_seen(name):
    (found,) = sweep(0, 500, STEERED_JOBS.bugs[name], stop=True, model=STEERED_JOBS).found
    assert sweep(found.seed, found.seed + 1, model=STEERED_JOBS).found == []
