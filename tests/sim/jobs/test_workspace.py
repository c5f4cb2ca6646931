"""No race lets two runs share a workspace or lose its files, and each planted bug is found."""

from importlib import import_module

import pytest
from msgspec.structs import replace

from actors.core.job.files import held_runs, moves, workspace, workspace_life, workspace_turns
from actors.core.store.txn import absent
from actors.model import keys
from tests.sim.jobs.workspace import Turns
from tests.sim.violation import ViolationError

claim = import_module("actors.core.job.claim")
finish = import_module("actors.core.job.finish")


def _no_check(*_):
    return absent("kv/nothing")


def _only_while_running(view, job_id, job):
    other = workspace.awaited_run(view, job_id, job)
    return other if view.count(keys.attempts_of(other)) else ""


def _of_any_claim(view, workspace_id, real=moves.workspace_move):
    return (move := real(view, workspace_id)) and move._replace(n=0)


def _unchecked_deletion(*asked, real=workspace_life.delete):
    return replace(real(*asked), checks=())


BUGS = {
    "a held run gives its turn up": (claim, "awaited_run", _only_while_running, "one"),
    "accepts and claims don't check the line": (workspace_turns, "at", _no_check, "one"),
    "a new run goes first": (workspace_turns, "_gives_way", lambda *_: True, "order"),
    "an interruption holds no run": (finish, "with_runs_held", lambda _, __, txn: txn, "held"),
    "a hold doesn't check the line": (held_runs, "at", _no_check, "held"),
    "a run starts before the move": (moves, "awaited_by", lambda *_: None, "newest"),
    "an evacuation misses a run": (moves, "workspace_move", _of_any_claim, "newest"),
    "a deletion overtakes a run": (workspace_life, "delete", _unchecked_deletion, "there"),
}


@pytest.mark.parametrize("seeds", [3, pytest.param(150, marks=pytest.mark.slow)])
def test_runs_take_turns_and_lose_nothing(seeds):
    played = list(map(Turns, range(seeds)))
    for turns in played:
        turns.play()
    assert sum(turns.waited for turns in played) > seeds
    assert sum(len(turns.written) for turns in played) > seeds
    assert sum(turns.arrivals for turns in played) >= seeds // 10


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    module, name, planted, invariant = BUGS[bug]
    monkeypatch.setattr(module, name, planted)
    for seed in range(1000):
        try:
            Turns(seed).play()
        except ViolationError as error:
            if error.invariant == invariant:
                return
    pytest.fail("no seed found it")
