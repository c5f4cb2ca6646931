"""The model checker's CI share: a sweep without a violation, and the planted bugs that it sees.

`python -m tests.sim.pipelines.search 0 100000` runs campaigns.
"""

from __future__ import annotations

from collections import Counter

import pytest

from tests.sim.pipelines.bugs import BUGS
from tests.sim.pipelines.search import run_seed
from tests.sim.pipelines.world import Violation

SEEDS = range(100)
SEEN = (  # what the schedules must come across, or they check nothing of it
    "conflict",
    "content",
    "extended",
    "rerun",
    "retried",
    "timed out",
    "taken over",
    "items taken over",
    "step succeeded",
    "step failed",
    "step omitted",
    "step skipped",
    "step cancelled",
    "run succeeded",
    "run succeeded_with_warnings",
    "run failed",
    "run cancelled",
)


def test_the_first_seeds_break_no_invariant():
    for seed in range(10):
        run_seed(seed)


@pytest.mark.slow
def test_no_schedule_breaks_an_invariant() -> None:
    seen: Counter[str] = Counter()
    for seed in SEEDS:
        world = run_seed(seed)
        seen += world.counts
        for kind in ("step", "run"):
            seen.update(f"{kind} {e.record.state}" for _, e in world.store.scan(f"{kind}/"))
    assert not [what for what in SEEN if not seen[what]]


# Few seeds find these bugs.
SEARCHED_FROM = {
    "end_unchecked": 8,
    "place_unchecked": 16,
    "advance_unchecked": 25,
    "omitted_is_enough": 6,
}


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_seen(name: str) -> None:
    with BUGS[name].planted() as cut:
        for seed in range(SEARCHED_FROM.get(name, 0), 150):
            try:
                run_seed(seed, cut)
            except Violation:
                return
    pytest.fail("no schedule saw it")
