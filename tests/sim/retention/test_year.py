"""A year of trainings, sweeps, games and holidays breaks no promise."""

from __future__ import annotations

import pytest

from actors.core.files.kept import KeptFolder
from actors.core.retention import folders
from actors.core.storage import cleaning
from actors.core.worth import in_order
from tests.sim.retention.ledger import CHEAP, OVERDUE, PROMISED
from tests.sim.retention.year import LIMITS, live
from tests.sim.violation import ViolationError

pytestmark = [pytest.mark.slow, pytest.mark.limits(**LIMITS)]


def test_a_year_breaks_no_promise() -> None:
    seen = live(0) + live(1) + live(2)
    outcomes = {each[1:] for each in seen if each != "stopped"}
    assert {(CHEAP, "limit"), (OVERDUE, "share"), (OVERDUE, "disk")} <= outcomes
    assert {(PROMISED, "limit"), (PROMISED, "replaced")} <= outcomes and seen["stopped"]


@pytest.mark.parametrize(
    ("owner", "name", "bug", "invariant"),
    [
        (
            cleaning,
            "for_room",
            lambda results, now_ms, *_: list(in_order(results, now_ms)),
            "Y[12]",
        ),
        (folders, "with_superseded", lambda _view, _node, groups, _now_ms: groups, "Y4"),
        (KeptFolder, "resumed", lambda folder, _: folder, "Y1"),
    ],
    ids=["a short disk takes anything", "no run gives way", "holidays count"],
)
def test_the_oracle_finds_a_planted_bug(monkeypatch, owner, name, bug, invariant) -> None:
    monkeypatch.setattr(owner, name, bug)
    with pytest.raises(ViolationError, match=invariant):
        live(0)
