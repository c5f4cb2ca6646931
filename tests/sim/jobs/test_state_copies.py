"""A model of a training with `copy_every` on machines that vanish, whose uploads arrive late.

Invariants:
late    The preferred copy is the last copy that was recorded while its attempt was open.
two     The save before it is kept too, however often logs change, or else the copy before it.
used    An attempt on a new machine awaits that copy instead of starting from scratch.
tidy    Only the kept copies have references, and none does after the job's success.
"""

from random import Random

import pytest
from msgspec.structs import replace

from actors.core.cluster import session
from actors.core.files.holders import hold
from actors.core.files.listing import Summary
from actors.core.job.files import checkpoint, copies, moves
from actors.core.records.content import Change
from actors.core.store.txn import absent
from actors.model import keys
from actors.model.checkpoint import StateCopy
from actors.model.spec import Checkpoint
from tests.sim.violation import ViolationError, need
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST


class SpotTraining(Given):
    def __init__(self, seed):
        super().__init__()
        self.random = Random(seed)
        self.commit(NEWEST)
        self.id = self.accept(checkpoint=Checkpoint(copy_every_ms=1000))
        self.saves, self.undecided, self.recorded, self.all = 0, [], {}, []
        self._start()

    def play(self):
        for _ in range(60):
            self.now += 1
            self.random.choice([self._copy, self._decide, self._decide, self._vanish])()
            kept = [
                each.set for each in copies.copies_of(self.state, self.id, self.job(self.id)).kept
            ]
            expected = list(self.recorded.values())
            need(kept[-1:] == expected[-1:], "late", str(kept))
            need(kept == (expected if len(expected) > 1 else self.all)[-2:], "two", str(kept))
            need(self.state.count("fileref") == len(kept), "tidy", "an old copy stays")
        self.finish(self.attempt)
        need(not self.state.count("fileref"), "tidy", "copies outlast the success")

    def _start(self):
        self.node = f"spot{self.now}"
        self.commit(session.open_session(self.state, self.node, 1, self.node, self.now))
        revision = self.state.get(keys.session(self.node)).revision
        self.attempt = self.claim(self.id, node=self.node, session_revision=revision)
        move = moves.awaited_by(self.state, self.attempt)
        need(([move.copy] if move else []) == list(self.recorded.values())[-1:], "used", str(move))
        if move:
            self.commit(moves.arrive(self.state, move, self.node, self.now))

    def _vanish(self):
        self.commit(session.end_session(self.state, self.node, "lost", self.now))
        self.finish(self.attempt, "preempted", "drained")
        self.attempt = ""
        self._decide()
        self._start()

    def _copy(self):
        self.saves += self.random.randrange(2)
        copy = StateCopy(f"{self.now:064x}", self.now, str(self.saves))
        self.commit(hold(self.state, Summary(copy.set, 1, 1), NODE, self.now))
        txn = copies.record_copy(self.state, self.attempt, copy, self.now)
        self.undecided.append((self.attempt, copy, txn))

    def _decide(self):
        if self.undecided:
            attempt, copy, txn = self.undecided.pop(self.random.randrange(len(self.undecided)))
            if not self.conflicts(txn) and attempt == self.attempt:
                self.recorded[copy.saves] = copy.set
                self.all.append(copy.set)


def _as_a_new_save(view, attempt, copy, now_ms, record=copies.record_copy):
    return record(view, attempt, replace(copy, saves=copy.set), now_ms)


BUGS = {
    "a late copy is recorded": (copies, "exists", lambda _: absent("kv/nothing"), "late|used"),
    "a log displaces a save": (copies, "record_copy", _as_a_new_save, "two"),
    "the copy is ignored": (moves, "fallback", lambda *_: "", "used"),
    "old copies pile up": (checkpoint, "drop_for_good", lambda *_: Change(), "tidy"),
}


def _play():
    for seed in range(50):
        SpotTraining(seed).play()


def test_the_first_seeds_break_no_invariant():
    for seed in range(5):
        SpotTraining(seed).play()


@pytest.mark.slow
def test_a_job_continues_from_its_last_copy():
    _play()


@pytest.mark.parametrize("bug", BUGS)
def test_a_planted_bug_is_found(bug, monkeypatch):
    monkeypatch.setattr(*BUGS[bug][:3])
    with pytest.raises(ViolationError, match=BUGS[bug][3]):
        _play()
