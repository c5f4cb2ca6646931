"""The rules for references and holders hold, and the checks notice when a rule is left out."""

import pytest
from msgspec.structs import replace

from actors.core.files import holders, references
from actors.core.records.content import Change
from actors.core.store.txn import exists
from tests.sim.files.world import World
from tests.sim.violation import ViolationError

STEPS = 600


def test_the_first_seeds_break_no_invariant():
    for seed in range(8):
        World(seed, is_crowded=seed % 2 == 1).run(STEPS)


@pytest.mark.slow
def test_no_accepted_job_loses_its_files_and_nothing_is_left_behind():
    worlds = [World(seed) for seed in range(150)]
    for world in worlds:
        world.run(STEPS)
    assert sum(world.accepted for world in worlds) > 500
    assert sum(world.removed for world in worlds) > 30


@pytest.mark.slow
def test_sets_that_expire_early_take_no_files_from_a_job():
    worlds = [World(seed, is_crowded=True) for seed in range(50)]
    for world in worlds:
        world.run(STEPS)
    assert sum(world.accepted for world in worlds) > 100
    assert sum(world.expired_early for world in worlds) > 20


@pytest.mark.slow
def test_an_early_expiry_that_checks_nothing_is_found(monkeypatch):
    def hasty(*arguments, is_early=False, expire=references.expire):
        txn = expire(*arguments, is_early=is_early)
        return without_checks(txn) if txn and is_early else txn

    monkeypatch.setattr(references, "expire", hasty)
    with pytest.raises(ViolationError, match=r"F1|F2|F3|F4"):
        for seed in range(1500):
            World(seed, is_crowded=True).run(STEPS)


def changed_result(module, name, change):
    original = getattr(module, name)

    def patched(*args, **options):
        result = original(*args, **options)
        return None if result is None else change(result)

    return module, name, patched


def without_checks(txn):
    return replace(txn, checks=())


def keeps_the_promise(record, **fields):
    return replace(record, **{k: v for k, v in fields.items() if (k, v) != ("copies", "none")})


BUGS = {
    "a reference only checks that the set exists": (
        "F1|F3|F4",
        changed_result(
            references, "gain", lambda c: Change(tuple(exists(k) for k, _ in c.checks), c.ops[-1:])
        ),
    ),
    "a reference leaves the idle mark": (
        "F1|F3|F4",
        changed_result(references, "gain", lambda c: Change(c.checks, c.ops[-1:])),
    ),
    "expiry checks nothing": ("F1|F2|F3|F4", changed_result(references, "expire", without_checks)),
    "a release checks nothing": ("F1|F2|F3|F4", changed_result(holders, "release", without_checks)),
    "a new holder checks nothing": ("F1|F2|F3|F4", changed_result(holders, "hold", without_checks)),
    "one copy is promised to be durable": ("F3|F4", (holders, "is_durable", lambda *_: True)),
    "a release trusts the references in its view": (
        "F1|F3|F4",
        (holders, "is_in_use", lambda view, digest, _: references.is_referenced(view, digest)),
    ),
    "a release keeps the promise": ("F3|F4", (holders, "replace", keeps_the_promise)),
    "nobody repairs": ("F4", (holders, "repair_delay_ms", lambda *_: None)),
    "an expired set stays marked": ("F5", (holders, "duty", lambda *_, is_marked: None)),
}


# Few seeds find these bugs.
SEARCHED_FROM = {
    "a reference only checks that the set exists": 21,
    "a reference leaves the idle mark": 21,
    "one copy is promised to be durable": 19,
    "a release keeps the promise": 32,
    "nobody repairs": 102,
}


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    checks, patch = BUGS[bug]
    monkeypatch.setattr(*patch)
    with pytest.raises(ViolationError, match=checks):
        for seed in range(SEARCHED_FROM.get(bug, 0), 1500):
            World(seed).run(STEPS)
