"""The simulated week of one GPU, and the planted bugs that it detects."""

from importlib import import_module

import pytest

from actors.core.scheduling import planner
from actors.core.server.traffic import Traffic
from actors.execution.scheduling.own_room import OwnRoom
from tests.sim.jobs.week import Week
from tests.sim.outcome import broken_by


def test_one_day_breaks_no_invariant():
    week = Week(0)
    week.run(days=1)
    assert week.finished == 4 and week.interruptions


@pytest.mark.sampled
@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_requests_are_served_and_trainings_finish_in_order(seed):
    week = Week(seed)
    week.run()
    assert week.finished == 28
    assert week.requests > 80 and week.interruptions > 60


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize(
    ("where", "name", "bug", "letter"),
    [
        (planner, "may_interrupt", lambda *_: False, "W-a"),
        (import_module("actors.core.job.finish"), "_requeued", lambda *given: given[2], "W-b"),
        (OwnRoom, "room", lambda own, without=(), real=OwnRoom.room: real(own), "W-a"),
        (planner, "keeps_room", lambda *_: True, "W-c"),
        (Traffic, "measured", lambda *_: None, "W-e"),
    ],
)
def test_a_planted_bug_is_detected(where, name, bug, letter, monkeypatch):
    monkeypatch.setattr(where, name, bug)
    seen, text = broken_by(Week(0).run)
    assert seen == letter, text
