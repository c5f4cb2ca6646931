"""The slice of the campaign that every submission runs; the program runs more."""

from __future__ import annotations

from collections import Counter

import pytest

from tests.sim.node.bugs import BUGS
from tests.sim.node.simulation import run_seed

# Some planted bugs show only at a later seed, and so would a real bug of their kind.
SEEDS = sorted({*range(40), *(bug.first for bug in BUGS.values())})
SEEN = (  # that the runs reach what they are for
    "job succeeded (exit)",
    "job succeeded (tasks)",
    "job failed (exit)",
    "job failed (timeout)",
    "job failed (node_lost)",
    "job cancelled (cancelled)",
    "job expired (expired)",
    "task cancelled (fail_fast)",
)


@pytest.mark.slow
def test_the_invariants_hold_whatever_fails() -> None:
    coverage: Counter[str] = Counter()
    crashes = 0
    for outcome in map(run_seed, SEEDS):
        assert not outcome.letter, f"seed {outcome.seed}: {outcome.text}"
        coverage.update(outcome.coverage)
        crashes += outcome.crashes
    assert crashes > len(SEEDS)
    assert not [what for what in SEEN if not coverage[what]]


@pytest.mark.usefixtures("traced")
def test_a_seed_holds_and_repeats() -> None:
    outcomes = [run_seed(seed) for seed in (11, 11, 12)]
    assert not [outcome.text for outcome in outcomes if outcome.letter]
    first, again, other = (outcome.trace_hash for outcome in outcomes)
    assert first == again
    assert first != other
