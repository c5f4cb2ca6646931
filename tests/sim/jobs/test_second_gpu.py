"""No training starts from scratch early or silently, and the model finds each planted bug."""

from importlib import import_module

import pytest

from actors.core.scheduling.waiting import WaitingWork
from tests.sim.jobs.second_gpu import Training
from tests.sim.violation import ViolationError
from tests.support.nonsense import garble_details

absence, claim, finish, wait = (
    import_module(f"actors.core.{name}")
    for name in ("cluster.absence", "job.claim", "job.finish", "job.checkpoint_wait")
)

SEEDS = range(200)
# Each bug is a function that always returns the same value.
BUGS = {
    "a lost node isn't waited for": (absence, "checkpoint_patience_ms", 0, "waits"),
    "a node that has returned is ignored": (wait, "takes_jobs", False, "waits"),
    "a lost node is waited for twice": (wait, "takes_jobs", True, "moves"),
    "a removed node is waited for": (wait, "is_member", True, "moves"),
    "the queue misses a removal": (WaitingWork, "_revisions_of", (), "moves"),
    "a loss fails the job": (finish, "survives_loss", False, "goes on"),
    "a start from scratch is silent": (claim, "fresh_start", None, "warns"),
}


def test_a_training_leaves_its_checkpoint_only_after_the_wait(monkeypatch):
    garble_details(monkeypatch)
    moved = 0
    for training in map(Training, SEEDS):
        training.play()
        moved += bool(training.fresh_n)
    assert moved > 50


@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    owner, name, value, invariant = BUGS[bug]
    monkeypatch.setattr(owner, name, lambda *_: value)
    for seed in SEEDS:
        try:
            Training(seed).play()
        except ViolationError as error:
            if error.invariant == invariant:
                return
    pytest.fail("no seed found it")
