"""No training starts from scratch early or silently, and the model finds each planted bug."""

from importlib import import_module

import pytest

from actors.core.job.kept_files import folder_dates
from actors.core.scheduling.waiting import WaitingWork
from actors.model import keys
from tests.sim.jobs.second_gpu import Training
from tests.sim.violation import ViolationError
from tests.support.nonsense import garble_details

absence, claim, finish, wait = (
    import_module(f"actors.core.{name}")
    for name in ("cluster.absence", "job.claim", "job.finish", "job.files.checkpoint_wait")
)

SEEDS = range(200)


def _until_it_runs_elsewhere(view, node, *_):
    return 0 if any(each.record.node != node for _, each in view.scan(keys.ATTEMPTS)) else None


BUGS = {
    "a lost node isn't waited for": (absence, "checkpoint_patience_ms", lambda *_: 0, "waits"),
    "a node that has returned is ignored": (wait, "takes_jobs", lambda *_: False, "waits"),
    "a lost node is waited for twice": (wait, "takes_jobs", lambda *_: True, "moves"),
    "a removed node is waited for": (wait, "is_member", lambda *_: True, "moves"),
    "the queue misses a removal": (WaitingWork, "watched_changed", lambda *_: None, "moves"),
    "a loss fails the job": (finish, "survives_loss", lambda *_: False, "goes on"),
    "a start from scratch is silent": (claim, "fresh_start", lambda *_: None, "warns"),
    "the old checkpoint is deleted": (folder_dates, "kept_until", _until_it_runs_elsewhere, "kept"),
}


def test_the_first_seeds_break_no_invariant():
    for seed in range(15):
        Training(seed).play()


@pytest.mark.slow
def test_a_training_leaves_its_checkpoint_only_after_the_wait(monkeypatch):
    garble_details(monkeypatch)
    moved = 0
    for training in map(Training, SEEDS):
        training.play()
        moved += bool(training.fresh_n)
    assert moved > 50


# Few seeds find these bugs.
SEARCHED_FROM = {
    "a node that has returned is ignored": 93,
    "a removed node is waited for": 121,
    "the queue misses a removal": 121,
}


@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    owner, name, planted, invariant = BUGS[bug]
    monkeypatch.setattr(owner, name, planted)
    for seed in SEEDS[SEARCHED_FROM.get(bug, 0) :]:
        try:
            Training(seed).play()
        except ViolationError as error:
            if error.invariant == invariant:
                return
    pytest.fail("no seed found it")
