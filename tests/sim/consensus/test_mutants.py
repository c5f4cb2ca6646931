"""Each planted bug is seen: an invariant that catches nothing would hold whatever happens."""

from __future__ import annotations

import pytest

from tests.sim.consensus import mutants
from tests.sim.consensus.mutants import MUTANTS, hunt
from tests.sim.consensus.profile import Profile
from tests.sim.consensus.world import Simulation

SEEDS = 150
# Few seeds find these bugs.
SEARCHED_FROM = {
    "read_one": 15,
    "slowq_f": 38,
    "thr1": 61,
    "no_monotone": 5,
    "no_amnesia_rule": 5,
    "amnesia_answer": 5,
    "no_back_off": 3,
    "epoch_not_durable": 9,
    "image_before_log": 5,
    "fetch_any": 4,
    "voter_believed": 2,
    "forwarded_by_number": 2,
}
QUORUM_SIZES = {1: 1, 2: 1, 3: 2, 5: 3}
PROFILES = {
    name: profile
    for name, profile in vars(mutants).items()
    if isinstance(profile, Profile) and profile.quorum_size == QUORUM_SIZES[profile.voters]
}


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("name", MUTANTS)
def test_it_is_seen(name: str) -> None:
    assert hunt(name, SEEDS, SEARCHED_FROM.get(name, 0)) is not None


@pytest.mark.sampled
@pytest.mark.slow
@pytest.mark.parametrize("name", PROFILES)
def test_without_a_bug_nothing_is_seen(name: str) -> None:
    outcomes = (Simulation(seed, PROFILES[name]).run() for seed in range(5))
    assert not [f"seed {o.seed}: {o.text}" for o in outcomes if o.invariant]
