"""Rate limits in the model checker."""

from __future__ import annotations

import pytest

from tests.sim.jobs.rated import RATED_JOBS
from tests.sim.jobs.search import sweep

SWEPT = 60
SEARCHED_FROM = {"expiry_unchecked": 648, "dated_by_claim": 31}  # few seeds find these bugs


def test_the_first_seeds_break_no_invariant():
    assert sweep(0, 3, model=RATED_JOBS).found == []


@pytest.mark.slow
def test_no_window_has_too_many_starts():
    swept = sweep(0, SWEPT, model=RATED_JOBS)
    assert swept.found == []
    assert swept.coverage["start of a later attempt"]
    assert swept.coverage["permit of an evicted job"]


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("name", RATED_JOBS.bugs)
def test_a_planted_bug_is_seen(name):
    first, bug = SEARCHED_FROM.get(name, 0), RATED_JOBS.bugs[name]
    (found,) = sweep(first, first + 2000, bug, stop=True, model=RATED_JOBS).found
    assert "in its window" in found.text
    assert sweep(found.seed, found.seed + 1, model=RATED_JOBS).found == []
