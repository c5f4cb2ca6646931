"""A model of one workspace, for which runs, holds, moves, lost nodes and a deletion compete.

Decisions are the product's. Each waits in flight while others commit, and may never arrive. A disk
holds the list of the runs that have written to the workspace.

Invariants:
one      Once a run has started, no other run starts until it has finished.
order    No run starts while a run that was due before it is unfinished, unless an interruption had
         held that run before the new run came.
held     No run that was queued behind an interrupted run starts before its release.
newest   An attempt starts only with everything that earlier attempts have written.
there    A workspace is deleted only without unfinished runs, and accepts none afterwards.
live     Once the faults stop, every run finishes.
"""

from __future__ import annotations

from contextlib import suppress
from random import Random

from actors.core import job
from actors.core.cluster import session
from actors.core.job import steering
from actors.core.job.files import moves, workspace_life
from actors.core.job.files.workspace import is_unfinished, workspace_of
from actors.core.store.txn import Committed, Txn
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.ids import make_id
from actors.model.spec import Checkpoint, Placement, Retry, Trigger
from actors.model.workspace import WorkspaceId
from tests.sim.violation import need
from tests.unit.jobs.given import NODE, NOW, Given
from tests.unit.jobs.resuming import NEWEST

ID = make_id(NOW, 0)
IN_WORKSPACE = {"workspace": WorkspaceId(ID), "checkpoint": Checkpoint(folder=True)}
_NODES = (NODE, "n1")
_STEP_MS = 60_000


class Turns(Given):
    def __init__(self, seed: int) -> None:
        super().__init__()
        self.random = Random(seed)
        self.commit(NEWEST)
        self.commit(session.open_session(self.state, "n1", 1, "n1", self.now))
        self.commit(workspace_life.create(self.state, ID, "/project", self.now))
        self.due_ms: dict[str, int] = {}  # in the order in which the runs were accepted
        self.started: list[str] = []
        self.written: list[str] = []
        self.disks: dict[str, list[str]] = {}
        self.transfers: list[tuple[moves.Move, str, list[str]]] = []
        self.flight: list[Txn] = []
        self.held: set[str] = set()
        self.held_among: dict[str, int] = {}  # how many runs there were at a run's first hold
        self.waited = self.arrivals = 0

    def play(self, steps: int = 200) -> None:
        """Raises ViolationError."""
        acts = {self._submit: 3, self._claim: 10, self._write: 8, self._end: 4, self._timers: 4}
        faults = (self._steer, self._cancel, self._evict, self._flip, self._read, self._install)
        acts |= {fault: self.random.choice([0, 1, 3]) for fault in faults}
        acts[self._delete] = self.random.choice([0, 0, 1])
        for _ in range(steps):
            self.now += self.random.choice([0, _STEP_MS])
            (act,) = self.random.choices(list(acts), list(acts.values()))
            with suppress(Conflict, NotFound):
                if isinstance(txn := act(self.random.choice(_NODES)), Txn):
                    self.flight.append(txn)
            while self.flight and self.random.random() < 0.6:
                self._apply(self.flight.pop(self.random.randrange(len(self.flight))))
        self._wind_down()

    def _open(self) -> list[str]:
        return [job_id for job_id in self.due_ms if is_unfinished(self.state, job_id)]

    def _any_run(self) -> str:
        return self.random.choice(self._open()[:3] or ["none"])

    def _attempts(self, node: str) -> list[str]:
        return [key for key, entry in self.state.scan(keys.ATTEMPTS) if entry.record.node == node]

    def _is_up(self, node: str) -> bool:
        return self.state.get(keys.session(node)).record.state == "up"

    def _submit(self, node: str) -> Txn:
        choice = self.random.choice
        return self.try_accept(
            trigger=Trigger(delay_ms=choice([None, None, 5 * _STEP_MS])),
            placement=Placement(node=choice([None, None, node])),
            retry=Retry(max_attempts=choice([1, 2])),
            priority=choice([10, 90]),
            workspace=WorkspaceId(ID),
            checkpoint=Checkpoint(folder=True, is_chosen=choice([False, True])),
        )

    def _claim(self, node: str, job_id: str = "") -> Txn | job.Wait | None:
        if not self._is_up(node):
            return None
        revision = self.state.get(keys.session(node)).revision
        claim = self.try_claim(job_id or self._any_run(), node=node, session_revision=revision)
        self.waited += isinstance(claim, job.Wait) and claim.reason == "workspace"
        return claim

    def _write(self, node: str) -> Txn | None:
        for attempt in self._attempts(node):
            if not workspace_of(self.state, ID).node:
                self.disks.setdefault(node, [])
                return workspace_life.settle(self.state, ID, attempt, node, self.now)
            if not moves.awaited_by(self.state, attempt):
                need(self.disks.get(node) == self.written, "newest", f"{attempt}: {self.disks}")
                self.written.append(attempt)
                self.disks[node].append(attempt)
        return None

    def _end(self, node: str) -> Txn | None:
        outcome = self.random.choice(["succeeded", "failed", "preempted", "lost"])
        for attempt in self._attempts(node):
            ending = job.Ending(outcome, "node_lost" if outcome == "lost" else "exit")
            return job.finish(self.state, attempt, ending, now_ms=self.now, rand=0)
        return None

    def _timers(self, node: str) -> Txn | None:
        records = (*self._attempts(node), *map(keys.job, self._open()))
        return next(filter(None, (self._due(key) for key in records)), None)

    def _due(self, key: str) -> Txn | None:
        return job.due(self.state, key, now_ms=self.now, rand=0, describe_call=str)

    def _steer(self, _: str) -> Txn | None:
        change = self.random.choice([steering.hold, steering.release, steering.move_to_front])
        return self.try_steer(self._any_run(), change) if self._open() else None

    def _cancel(self, _: str) -> Txn | None:
        return job.cancel(self.state, self._any_run(), "", self.now)

    def _evict(self, _: str) -> Txn | None:
        return job.evict(self.state, self.due_ms, now_ms=self.now)

    def _flip(self, node: str) -> None:
        if self._is_up(node):
            self.commit(session.end_session(self.state, node, "lost", self.now))
        else:
            incarnation = self.state.get(keys.session(node)).record.incarnation + 1
            self.commit(session.open_session(self.state, node, incarnation, node, self.now))

    def _read(self, node: str) -> None:
        awaited = (moves.awaited_by(self.state, attempt) for attempt in self._attempts(node))
        move = next(awaited, None) or moves.workspace_move(self.state, ID)
        if move is not None and move.source != node:
            self.transfers.append((move, node, list(self.disks[move.source])))

    def _install(self, _: str) -> Txn | None:
        if not self.transfers:
            return None
        move, node, files = self.transfers.pop(self.random.randrange(len(self.transfers)))
        if txn := moves.arrive(self.state, move, node, self.now):
            self.disks[node] = files
            self.arrivals += 1
        return txn

    def _delete(self, _: str) -> Txn:
        return workspace_life.delete(self.state, ID, self.now)

    def _apply(self, txn: Txn) -> None:
        before = self._open()
        if not isinstance(self.state.apply(txn), Committed):
            return
        self._note_holds(txn, [job_id for job_id in before if job_id not in self._open()])
        if new := job.only_new_job(txn):
            self.due_ms[new] = self.job(new).due_ms or self.job(new).submitted_ms
        for key, _ in self.state.scan(keys.ATTEMPTS):
            if (job_id := keys.attempt_parts(key)[0]) not in self.started:
                self._check_start(job_id)
                self.started.append(job_id)
        need(workspace_of(self.state, ID) or not self._open(), "there", f"{self._open()} lost it")

    def _note_holds(self, txn: Txn, ended: list[str]) -> None:
        self.held -= {e.data["job"] for e in txn.events if e.type == "jobd:job:released"}
        if any(e.state == "failed" and e.last[-1].outcome == "lost" for e in map(self.job, ended)):
            self.held |= set(self._open())
            self.held_among = dict.fromkeys(self._open(), len(self.due_ms)) | self.held_among

    def _check_start(self, job_id: str) -> None:
        need(job_id not in self.held, "held", job_id)
        others = [other for other in self._open() if other != job_id]
        need(set(others).isdisjoint(self.started), "one", f"{job_id} beside {others}")
        accepted = list(self.due_ms)
        for other in others:
            place = accepted.index(job_id)
            is_older = accepted.index(other) < place < self.held_among.get(other, len(accepted))
            need(not is_older or self.due_ms[other] > self.due_ms[job_id], "order", other)

    def _wind_down(self) -> None:
        for node in _NODES:
            if not self._is_up(node):
                self._flip(node)
        for _ in range(3 * len(self.due_ms)):
            self.now += 10 * _STEP_MS
            for job_id in self._open():
                self._finish_if_possible(job_id)
        need(not self._open(), "live", f"{self._open()} never finish")

    def _finish_if_possible(self, job_id: str) -> None:
        if self.job(job_id).is_held and not self.job(job_id).cancel_ms:
            self._apply(self.try_steer(job_id, steering.release))
        if txn := self._due(keys.job(job_id)):
            self._apply(txn)
        for node in _NODES:
            if isinstance(claim := self._claim(node, job_id), Txn):
                self._apply(claim)
        for attempt, _ in list(self.state.scan(keys.attempts_of(job_id))):
            self.finish(attempt)
