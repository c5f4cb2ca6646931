"""A worker follows only the right cluster and loses nothing, and each planted bug is found."""

import pytest

from actors.core.cluster import adoption, lacked_sets
from actors.core.job.files import checkpoint_wait
from actors.core.job.outages import carryover
from tests.sim.jobs.adoption import Worker
from tests.sim.violation import ViolationError
from tests.support.nonsense import garble_details

_losses = carryover._losses


def _any_cluster(own, other):
    return "" if other.is_adopted else "no"


def _unasked(own, other):
    return "" if own in other.ancestors else "no"


def _despite_a_link(view, node, epoch, silent_s, reported):
    return view.revision == reported


def _despite_new_work(view, node, epoch, silent_s, reported):
    return silent_s > 0


def _all_are_lost(view, node, running, now_ms):
    return _losses(view, node, frozenset(), now_ms)


BUGS = {
    "any restored cluster will do": (adoption, "why_not_follow", _any_cluster, "descent"),
    "no confirmation": (adoption, "why_not_follow", _unasked, "confirmed"),
    "it leaves a live cluster": (adoption, "may_leave", _despite_a_link, "orphaned"),
    "its report is outdated": (adoption, "may_leave", _despite_new_work, "data"),
    "an ended attempt stays open": (carryover, "_losses", lambda *_: (), "alone"),
    "running attempts are lost": (carryover, "_losses", _all_are_lost, "continues"),
    "attempt numbers repeat": (carryover, "_skip_to", lambda *_: None, "once"),
    "new tasks repeat numbers": (carryover, "_skip_in_all_tasks", lambda *_: None, "once"),
    "new logs expire": (carryover, "unknown_attempts", lambda *_: (), "logs"),
    "datasets count as lost": (lacked_sets, "awaited_worker", lambda *_: None, "waits"),
    "a job starts afresh elsewhere": (checkpoint_wait, "cause_of", lambda _: "node_lost", "waits"),
    "new datasets expire": (carryover, "keep_files", lambda *_: None, "data"),
    "new checkpoints are swept": (carryover, "unknown_checkpoints", lambda *_: (), "data"),
}


@pytest.mark.parametrize("seeds", [60, pytest.param(500, marks=pytest.mark.slow)])
def test_an_adoption_is_safe(seeds, monkeypatch):
    garble_details(monkeypatch)
    switches = 0
    for worker in map(Worker, range(seeds)):
        worker.play()
        switches += worker.switches
    assert switches > seeds // 4


# Few seeds find these bugs.
SEARCHED_FROM = {
    "its report is outdated": 46,
    "an ended attempt stays open": 27,
    "new tasks repeat numbers": 40,
}


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    module, name, planted, invariant = BUGS[bug]
    monkeypatch.setattr(module, name, planted)
    for seed in range(SEARCHED_FROM.get(bug, 0), 3000):
        try:
            Worker(seed).play()
        except ViolationError as error:
            if error.invariant == invariant:
                return
    pytest.fail("no seed found it")
