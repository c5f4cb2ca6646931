"""No race loses or shares a checkpoint, and the model finds each planted bug."""

from importlib import import_module

import pytest
from msgspec.structs import replace

from actors.core.job.files import checkpoint
from actors.core.records.content import Change
from actors.core.store.txn import absent
from actors.model import keys
from actors.model.job import TERMINAL
from tests.sim.jobs.custody import Contest
from tests.sim.violation import ViolationError

_is_kept, _change_custody = checkpoint.is_kept, checkpoint.change_custody


def _never_freed(view, directory, custody):
    return _change_custody(view, directory, custody and replace(custody, freed=()))


def _no_check(*_):
    return absent("kv/nothing")


def _only_while_unfinished(view, node, directory, index):
    return any(entry.record.state not in TERMINAL for _, entry in view.scan(keys.JOBS))


def _only_with_its_creator(view, node, directory, index):
    return bool(view.get(keys.job(directory))) and _is_kept(view, node, directory, index)


def _with_its_owner(view, job_id, going):
    owned = (key for key, entry in view.scan("custody/") if entry.record.owner == job_id)
    return Change(ops=tuple((key, None) for key in owned))


BUGS = {
    "two resumes commit": ("resume", "same_custody", _no_check, "one"),
    "cleaning overtakes a resume": ("files.checkpoint", "same_custody", _no_check, "there"),
    "a failure deletes it": ("files.checkpoint", "is_kept", _only_while_unfinished, "kept"),
    "its creator's eviction deletes it": (
        "files.checkpoint",
        "is_kept",
        _only_with_its_creator,
        "there",
    ),
    "its creator owns it again": ("evict", "release_custody", _with_its_owner, "there"),
    "two evictions leave the record": ("files.checkpoint", "exists", _no_check, "tidy"),
    "giving up isn't stored": ("files.checkpoint", "change_custody", _never_freed, "tidy"),
    "any node may start": ("claim", "at_claim", lambda *_, **__: Change(), "there"),
}


@pytest.mark.parametrize("seeds", [30, pytest.param(1000, marks=pytest.mark.slow)])
def test_no_race_loses_or_shares_a_checkpoint(seeds):
    longest = 0
    for contest in map(Contest, range(seeds)):
        contest.play()
        longest = max(longest, len(contest.jobs))
    assert longest > 3


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    module, name, planted, invariant = BUGS[bug]
    monkeypatch.setattr(import_module(f"actors.core.job.{module}"), name, planted)
    for seed in range(3000):
        try:
            Contest(seed).play()
        except ViolationError as error:
            if error.invariant == invariant:
                return
    pytest.fail("no seed found it")
