"""The model of pools in CI: a sweep without a violation, and the planted bugs that it sees.

`python -m tests.sim.pools.model` runs campaigns (docs/internals/pools.md).
"""

from __future__ import annotations

import pytest

from tests.sim.jobs.bugs import NONE
from tests.sim.jobs.search import draw, patched, run, sweep
from tests.sim.pools import scenarios
from tests.sim.pools.bugs import BUGS
from tests.sim.pools.model import POOLS
from tests.sim.pools.world import LETTERS
from tests.sim.violation import ViolationError

SWEPT = 300
# a seed at which each bug is seen, and by which invariant
SEEN = {
    "claim_no_at_lease": (21, "P-b"),
    "finish_no_at_lease": (87, "P-b"),
    "take_no_at_lease": (1, "P-d"),
    "take_no_at_session": (5, "P-d"),
    "adopted_started": (10, "P-a"),
    "kill_unadopted": (277, "P-f"),
    "any_place": (38, "P-f"),
    "let_go_drops_exits": (22, "P-h"),
    "pod_not_gated": (1, "P-a"),
    "epoch_unread": (461, "P-j"),
    "adopter_releases": (187, "P-a"),
    "no_sweep": (27, "P-c"),
    "sweep_ignores_store": (5, "P-g"),
    "sweep_ignores_epochs": (33, "P-g"),
}
DIRECTED = {
    "loss_no_at_lease": (scenarios.loss_arrives_after_takeover, "P-e"),
    "gateway_unfenced": (scenarios.start_arrives_after_takeover, "P-j"),
    "starts_in_new_epoch": (scenarios.lease_returns_unnoticed, "P-j"),
    "abandoned_started": (scenarios.pool_loses_an_abandoned_attempt, "P-a"),
    "abandoned_killed": (scenarios.abandoned_attempt_is_cancelled, "P-f"),
    "claims_before_sweep": (scenarios.new_holder_finds_a_stray, "P-i"),
}
# what the schedules must come across, or they check nothing of it
_COVERED = (
    "adopted attempt succeeded",
    "adopted attempt lost",
    "attempt given up",
    "lease moved with attempts: lost",
    "lease moved with attempts: cordoned",
    "lease moved with attempts: unreachable",
    "lease moved with attempts: reconfigured",
    "request of a former holder refused",
    "Pod of a former holder stays gated",
    "gated Pod found by an adopter",
    "stray swept",
)


def test_the_first_seeds_break_no_invariant():
    assert sweep(0, 5, model=POOLS).found == []


@pytest.mark.slow
def test_no_schedule_breaks_an_invariant():
    swept = sweep(0, SWEPT, model=POOLS)
    assert swept.found == []
    assert [what for what in _COVERED if not swept.coverage[what]] == []


def test_every_bug_is_looked_for_and_every_invariant_sees_one():
    assert set(SEEN) | set(DIRECTED) == set(BUGS)
    assert {letter for _, letter in (SEEN | DIRECTED).values()} == set(LETTERS)


@pytest.mark.parametrize("name", SEEN)
def test_a_planted_bug_is_seen(name):
    seed, invariant = SEEN[name]
    if seed >= SWEPT:  # or no test would notice a real bug of this kind
        assert sweep(seed, seed + 1, model=POOLS).found == []
    with patched(BUGS[name]):
        _, found = run(seed, draw(seed, POOLS), BUGS[name], model=POOLS)
    assert found is not None and found.invariant == invariant


@pytest.mark.parametrize("name", DIRECTED)
def test_a_rare_race_is_harmless_unless_its_bug_is_planted(name):
    scenario, invariant = DIRECTED[name]
    with patched():
        scenario(NONE)
        with pytest.raises(ViolationError) as raised:
            scenario(BUGS[name])
    assert raised.value.invariant == invariant
