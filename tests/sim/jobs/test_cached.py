"""The model checker finds no fault with cached jobs, and does find the planted ones."""

from __future__ import annotations

import pytest

from tests.sim.jobs.cached import CACHED_JOBS
from tests.sim.jobs.search import sweep

SEEN = {"hit_unchecked": 56, "store_unchecked": 6}


def test_the_first_seeds_break_no_invariant():
    assert sweep(0, 3, model=CACHED_JOBS).found == []


@pytest.mark.slow
def test_no_schedule_breaks_an_invariant() -> None:
    swept = sweep(0, 40, model=CACHED_JOBS)
    assert swept.found == []
    for what in ("job succeeded (cached)", "cached result replaced", "uncache Committed"):
        assert swept.coverage[what], what


@pytest.mark.parametrize("name", CACHED_JOBS.bugs)
def test_a_planted_bug_is_seen(name: str) -> None:
    seeds = SEEN[name], SEEN[name] + 1
    assert sweep(*seeds, model=CACHED_JOBS).found == []
    (found,) = sweep(*seeds, CACHED_JOBS.bugs[name], model=CACHED_JOBS).found
    assert found.invariant == "I-x"
