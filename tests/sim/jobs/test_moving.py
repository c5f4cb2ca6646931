"""No move loses a saved step, and the model finds each planted bug."""

from importlib import import_module

import pytest
from msgspec.structs import replace

from actors.core.job.files import checkpoint, moves
from actors.core.records.content import Change
from tests.sim.jobs.moving import Journey
from tests.sim.violation import ViolationError

_arrive = moves.arrive


def _unchecked(*asked):
    return (txn := _arrive(*asked)) and replace(txn, checks=())


def _of_any_attempt(view, move):
    return (now := moves.move_of(view, move.job_id, move.task)) and now._replace(n=move.n) == move


BUGS = {
    "a claim counts as the arrival": (
        import_module("actors.core.job.claim"),
        "at_claim",
        lambda *_, **__: Change(),
    ),
    "an attempt starts before the arrival": (moves, "awaited_by", lambda *_: None),
    "a late copy replaces a newer state": (moves, "is_current", _of_any_attempt),
    "a late arrival is recorded": (moves, "arrive", _unchecked),
    "a resume looks where the job last ran": (
        checkpoint,
        "node_of_task",
        lambda view, owner, _: owner.job.last[-1].node if owner.job.last else "n1",
    ),
}


def test_the_first_seeds_break_no_invariant():
    for seed in range(10):
        Journey(seed).play()


@pytest.mark.slow
def test_no_move_loses_a_saved_step():
    journeys = list(map(Journey, range(100)))
    for journey in journeys:
        journey.play()
    assert sum(each.arrivals for each in journeys) > 200


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    monkeypatch.setattr(*BUGS[bug])
    with pytest.raises(ViolationError, match="newest"):
        for seed in range(500):
            Journey(seed).play()
