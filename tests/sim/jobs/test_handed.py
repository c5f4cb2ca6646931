"""Finishes that other nodes submit, in the model checker."""

from __future__ import annotations

import pytest

from tests.sim.jobs.handed import HANDED_JOBS
from tests.sim.jobs.search import sweep

pytestmark = pytest.mark.slow

# a seed at which each bug is seen, and by which invariant
SEEN = {
    "session_unchecked": (5, "I-l"),
    "session_as_read": (58, "I-l"),
    "never_alone": (0, "I-c"),
    "claim_given_up": (120, "I-k"),
    "fence_dropped": (3, "I-l"),
}


def test_no_schedule_breaks_an_invariant():
    swept = sweep(0, 40, model=HANDED_JOBS)
    assert swept.found == []
    assert swept.coverage["finish submitted by another node"]
    assert swept.coverage["finish with the claim of the next job"]


@pytest.mark.thorough
@pytest.mark.parametrize("name", HANDED_JOBS.bugs)
def test_a_planted_bug_is_seen(name):
    seed, invariant = SEEN[name]
    (found,) = sweep(seed, seed + 1, HANDED_JOBS.bugs[name], model=HANDED_JOBS).found
    assert found.invariant == invariant
    assert sweep(seed, seed + 1, model=HANDED_JOBS).found == []
