"""The model checker finds no fault with durable functions, and does find the planted ones."""

from __future__ import annotations

import pytest

from tests.sim.jobs.durable import DURABLE_JOBS
from tests.sim.jobs.search import sweep

SEEN = {
    "call_no_fence": (41, "I-y"),
    "call_not_absent": (3, "I-y"),
    "reset_unchecked": (4, "I-f"),
    "child_evicted": (0, "I-y"),
    "wake_by_event": (0, "I-z"),
    "sleep_by_clock": (0, "I-z"),
}


def test_the_first_seeds_break_no_invariant():
    assert sweep(0, 3, model=DURABLE_JOBS).found == []


@pytest.mark.slow
def test_no_schedule_breaks_an_invariant() -> None:
    swept = sweep(0, 42, model=DURABLE_JOBS)
    assert swept.found == []
    wanted = {"woken from waiting", "woken from scheduled", "orphan cancelled"}
    assert wanted | {"job succeeded (cached)"} <= swept.coverage.keys()


@pytest.mark.parametrize("name", DURABLE_JOBS.bugs)
def test_a_planted_bug_is_seen(name: str) -> None:
    seed, invariant = SEEN[name]
    (found,) = sweep(seed, seed + 1, DURABLE_JOBS.bugs[name], model=DURABLE_JOBS).found
    assert found.invariant == invariant
