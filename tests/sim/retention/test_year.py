"""A year of trainings, sweeps, games and holidays breaks no promise."""

from __future__ import annotations

from functools import partial

import pytest

from actors.core.files import holders
from actors.core.files.kept import KeptFolder
from actors.core.files.port import ChunkUsage
from actors.core.retention import folder_limits
from actors.core.retention.room import Room
from actors.core.storage import cleaning
from actors.core.worth import beyond, in_order
from tests.sim.retention.year import LIMITS, live
from tests.sim.violation import ViolationError

pytestmark = [pytest.mark.slow, pytest.mark.limits(**LIMITS)]


def test_a_year_breaks_no_promise() -> None:
    seen = live(0) + live(1)  # with 500 GB, and with 4 TB
    outcomes = {deletion[2:] for deletion in seen if isinstance(deletion, tuple)}
    assert {("CACHE", "cache"), ("CACHE", "prune"), ("OLD_INPUT", "receive")} <= outcomes
    assert {("CHEAP", "trim"), ("OVERDUE", "trim"), ("OVERDUE", "clean")} <= outcomes
    assert {("PROMISED", "trim"), ("SUPERSEDED", "clean")} <= outcomes and seen["stopped"]


def take_anything(results, now_ms, *_):
    return list(in_order(results, now_ms))


BUGS = {
    "a copied original is spare": (holders, "makers_of", lambda *_: set()),
    "copies fill the share": (ChunkUsage, "cache_room_bytes", ChunkUsage.room_bytes),
    "folders get a fixed size": (folder_limits, "beyond", partial(beyond, size_bytes=50 * 2**30)),
    "old inputs stay": (Room, "is_old_input", lambda *_: False),
    "a short disk takes anything": (cleaning, "for_room", take_anything),
    "no run gives way": (
        folder_limits,
        "with_superseded",
        lambda _view, _node, groups, _now: groups,
    ),
    "holidays count": (KeptFolder, "resumed", lambda folder, _: folder),
}


@pytest.mark.parametrize("bug", BUGS)
def test_the_oracle_finds_a_planted_bug(monkeypatch, bug) -> None:
    monkeypatch.setattr(*BUGS[bug])
    with pytest.raises(ViolationError, match=r"^(rule|status)"):
        live(0)
