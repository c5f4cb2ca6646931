"""A year of trainings, games, drains and holidays breaks no rule and no promise."""

from __future__ import annotations

from functools import partial

import pytest

from actors.core.attention import lost_results
from actors.core.disk import cleaning
from actors.core.files import holders
from actors.core.files.kept import KeptFolder
from actors.core.files.port import ChunkUsage
from actors.core.job.kept_files import folder_fate
from actors.core.records.retention_policy import default_policy
from actors.core.retention import artifacts, folder_limits, sole_copies
from actors.core.retention.room import DeletionRules
from actors.core.worth import beyond, in_order
from actors.execution.folder_service import attempts
from actors.execution.results import kept_outputs
from jobd.api.gateway import evacuations
from tests.sim.retention import screens
from tests.sim.retention.year import LIMITS, live
from tests.sim.violation import ViolationError

pytestmark = [pytest.mark.slow, pytest.mark.limits(**LIMITS)]


def test_a_year_breaks_no_rule() -> None:
    seen = live(6) + live(23)  # with 500 GB, and with 4 TB
    outcomes = {deletion[1:] for deletion in seen if isinstance(deletion, tuple)}
    assert {("CACHE", "cache"), ("CACHE", "prune"), ("OLD_INPUT", "receive")} <= outcomes
    assert {("CHEAP", "trim"), ("OVERDUE", "trim"), ("OVERDUE", "clean")} <= outcomes
    assert {("PROMISED", "trim"), ("SUPERSEDED", "clean")} <= outcomes and seen["stopped"]
    assert {("AGED", "trim"), ("AGED", "clean")} <= outcomes
    for kind in ("artifacts", "output", "folder", "checkpoint"):
        assert seen["evacuated", kind] and seen["last copy", kind, "asked"]
    assert seen["last copy", "folder", "removed"] and seen["alert"]


def take_anything(results, now_ms, *_):
    return list(in_order(results, now_ms))


def within_a_share(results, now_ms, count):
    return beyond(results, now_ms, count=count, size_bytes=2 * 10**9)


def is_default(policy, age, _ended_ms):
    return getattr(policy, age) == getattr(default_policy(), age)


BUGS = {
    "a copied original is spare": (holders, "makers_of", lambda *_: set()),
    "copies fill the share": (ChunkUsage, "cache_room_bytes", ChunkUsage.room_bytes),
    "folders get a fixed size": (folder_limits, "beyond", partial(beyond, size_bytes=50 * 2**30)),
    "old inputs stay": (DeletionRules, "is_old_input", lambda *_: False),
    "a short disk takes anything": (cleaning, "for_room", take_anything),
    "no run gives way": (folder_limits, "_supersedes", lambda *_: False),
    "holidays count": (KeptFolder, "resumed", lambda folder, _: folder),
    "unnamed files go": (attempts, "own_files", lambda *_, **__: lambda _path: False),
    "overdue results get a share": (cleaning, "beyond", within_a_share),
    "a cache counts as evacuated": (evacuations, "to_evacuate", sole_copies.of_set),
    "a longer age expires results": (artifacts, "stays_when_overdue", is_default),
    "outputs expire on time": (kept_outputs, "pending_result", lambda *_: None),
    "the last backup ages": (artifacts, "_has_newest", lambda *_: False),
    "quick jobs lose their files": (folder_fate, "_may_have_left_files", lambda *_: False),
    "status is silent": (lost_results, "loss_of", lambda *_: None),
    "no alert comes": (screens, "assess_losses", lambda *_: None),
}


@pytest.mark.thorough
@pytest.mark.parametrize("bug", BUGS)
def test_the_oracles_find_a_planted_bug(monkeypatch, bug) -> None:
    monkeypatch.setattr(*BUGS[bug])
    with pytest.raises(ViolationError, match=r"^(rule|job get|status|alert|evacuation)"):
        live(6)
