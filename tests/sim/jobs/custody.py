"""A model of one checkpoint, for which resumes, evictions and a node's cleaning compete.

Decisions are the product's. Each waits in flight while others commit, and may never arrive. The
node may crash between giving the checkpoint up and deleting it.

Invariants:
one     At most one unfinished job has the checkpoint.
there   An unfinished job's checkpoint is on the disk, and the job runs on that node.
kept    A checkpoint goes only after its last owner's success or eviction, or with an event.
tidy    Once the jobs are evicted, neither the directory nor a record remains.
"""

from __future__ import annotations

from contextlib import suppress
from random import Random

from actors.core import job
from actors.core.cluster import session
from actors.core.job.files import checkpoint
from actors.core.job.files.moves import awaited_by
from actors.core.store.txn import Committed, Txn
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.job import TERMINAL
from tests.sim.violation import need
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST, failed, try_resume

_STEP_MS = 30_000


class Contest(Given):
    """`jobs` are the checkpoint's owners in order."""

    def __init__(self, seed: int) -> None:
        super().__init__()
        self.random = Random(seed)
        self.commit(NEWEST)
        self.commit(session.open_session(self.state, "n1", 1, "second", self.now))
        self.sessions = {NODE: self.session, "n1": self.state.revision}
        self.jobs = [failed(self)]
        self.flight: list[Txn] = []
        self.is_on_disk, self.was_announced = True, False

    def play(self, steps: int = 80) -> None:
        """Raises ViolationError."""
        moves = [self._resume, self._run, self._cancel, self._evict, self._give_up]
        weights = [3, 4, *(self.random.choice([0, 1, 3]) for _ in range(3))]
        for _ in range(steps):
            self.now += _STEP_MS
            job_id = self.random.choice([self.jobs[-1], self.random.choice(self.jobs)])
            with suppress(Conflict, NotFound):
                if isinstance(txn := self.random.choices(moves, weights)[0](job_id), Txn):
                    self.flight.append(txn)
            while self.flight and self.random.random() < 0.4:
                self._apply(self.flight.pop(self.random.randrange(len(self.flight))))
            if self.random.random() < 0.5:
                self._sweep()
            self._check()
        self._wind_down()

    def _resume(self, job_id: str) -> Txn | None:
        return try_resume(self, job_id, **self.random.choice([{}, {"priority": 1}]))

    def _run(self, job_id: str) -> Txn | job.Wait | None:
        for attempt, _ in self.state.scan(keys.attempts_of(job_id)):
            outcome = self.random.choice(["failed", "failed", "lost", "preempted", "succeeded"])
            return job.finish(self.state, attempt, job.Ending(outcome, ""), now_ms=self.now, rand=0)
        node = self.random.choice(list(self.sessions))
        return self.try_claim(job_id, node=node, session_revision=self.sessions[node])

    def _cancel(self, job_id: str) -> Txn | None:
        return job.cancel(self.state, job_id, "", self.now)

    def _evict(self, job_id: str) -> Txn | None:
        ids = sorted({job_id, self.random.choice(self.jobs)})
        return job.evict(self.state, ids, now_ms=self.now)

    def _give_up(self, job_id: str) -> Txn:
        return checkpoint.give_up(self.state, job_id, NODE, 1, self.now)

    def _apply(self, txn: Txn) -> None:
        if not isinstance(self.state.apply(txn), Committed):
            return
        if new := job.only_new_job(txn):
            self.jobs.append(new)
        if any(event.type == "jobd:job:checkpoint_deleted" for event in txn.events):
            self.was_announced, has_crashed = True, self.random.random() < 0.5
            self.is_on_disk &= has_crashed

    def _sweep(self) -> None:
        self.is_on_disk &= checkpoint.is_kept(self.state, NODE, self.jobs[0], 0)
        need(not (self.was_announced and self.is_on_disk), "tidy", "a crash has left it behind")

    def _check(self) -> None:
        states = {keys.last(key): entry.record.state for key, entry in self.state.scan(keys.JOBS)}
        users = [job_id for job_id, state in states.items() if state not in TERMINAL]
        need(len(users) <= 1, "one", f"{users} share it")
        need(self.is_on_disk or not users, "there", f"{users} lost it")
        for attempt, entry in self.state.scan(keys.ATTEMPTS):
            has_it = entry.record.node == NODE or awaited_by(self.state, attempt) is not None
            need(has_it, "there", f"{attempt} runs elsewhere")
        may_go = self.was_announced or states.get(self.jobs[-1]) in (None, "succeeded")
        need(self.is_on_disk or may_go, "kept", "it was deleted silently")

    def _wind_down(self) -> None:
        self.now += _STEP_MS
        for job_id in self.jobs:
            for attempt, _ in list(self.state.scan(keys.attempts_of(job_id))):
                self.finish(attempt, "failed")
            if txn := self._cancel(job_id):
                self.commit(txn)
        while any(racing := [job.evict(self.state, [id_], now_ms=self.now) for id_ in self.jobs]):
            for txn in filter(None, racing):
                self._apply(txn)
        self._sweep()
        need(not self.is_on_disk and not self.state.count("custody"), "tidy", "something remains")
