"""The controller for jobs, their tasks and their attempts.

It handles retries, delays and `at`, expiry, timeouts and lost attempts. It also advances fan-outs,
expires permits and passes them on, wakes durable functions, cancels jobs with their owners, moves
calls to their app's new version, and forgets idempotency keys and closed buckets.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import ClassVar, Final

from actors import addresses
from actors.controllers.entity import Advance
from actors.controllers.home import Home
from actors.core import job
from actors.core.alert.held_runs import with_hold_alert
from actors.core.cluster.peers import Peers
from actors.core.job.children.owner import Owned
from actors.core.job.due import waits_only_for_a_slot
from actors.core.job.stopping.displace import has_given_way
from actors.core.job.waiting.permits import Waiters, hash_of
from actors.core.job.work import open_jobs, peek_spec
from actors.core.placement import NodeRoom
from actors.core.scheduling.wait_log import describe_awaited
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.core.store.view import Change, Entry, Rows
from actors.model import keys
from actors.model.job import TERMINAL, Job, Task
from actors.model.keys import Key
from actors.model.spec import JobSpec
from actors.runtime import Effect, Effects, Tell

_OTHER_KINDS: Final = ("attempt/", "permit/", "idempotency/", "closed/")
_LINE: Final = 16  # how far a turn looks past jobs that wait for another key too


class JobHome(Home):
    """The controller for jobs. Every node has one, and a single node owns all jobs."""

    kinds: ClassVar = ("job/", "task/", *_OTHER_KINDS)
    follows: ClassVar = (
        *("job", "task", "attempt", "idempotency", "closed"),
        *("permit", "session", "node", "pool", "app", "cluster"),
    )

    def __init__(self, state: State, peers: Peers, rooms: Callable[[], Iterable[NodeRoom]]) -> None:
        super().__init__(state, peers)
        self._rooms = rooms
        self._state = state
        self._waiters = Waiters()
        # wait, or are about to start, with another `on_limit` than queue
        self._insistent = Waiters()
        self._owned = Owned()
        self._displaced: set[str] = set()  # jobs and tasks
        self._sets: dict[str, list[Key[Task]]] = {}  # changed fan-outs → their changed tasks

    def due_at(self, key: str) -> int | None:
        """Return when something is due for a record of one of the kinds."""
        return job.due_at(self.view, key)

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return the transaction that is due for a record now, if any."""
        rand = self.rng.random()
        txn = job.due(self.view, key, now_ms=now_ms, rand=rand, describe_call=self._describe_call)
        return with_hold_alert(self.view, txn)

    def _describe_call(self, job_id: str) -> str:
        return describe_awaited(self.view, job_id, list(self._rooms()), self.clock.now_ms())

    # -- the feed

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        self._waiters = Waiters()
        self._insistent = Waiters()
        self._owned = Owned()
        self._displaced = set()
        return super().rescan()

    def keys_to_rescan(self) -> Iterator[str]:
        """Skip finished and merely queued jobs. They fill the store, and have nothing due."""
        state = self._state
        for key, record in open_jobs(state):
            if record.state == "pending" and waits_only_for_a_slot(record, peek_spec(state, key)):
                continue
            yield key
            if record.tasks > 1:
                yield from (task for task, _ in state.scan(keys.tasks_of(keys.last(key))))
        yield from (key for kind in _OTHER_KINDS for key, _ in self.view.scan(kind))

    def changed(self, change: Change) -> Effects:
        """Update what is derived from a changed key."""
        if change.key.startswith("permit/"):
            self._permit_changed(change.key.split("/")[1])
        elif change.key.startswith(("session/", "node/", "pool/", keys.RESTORE)):
            self._node_changed(keys.last(change.key))
            self._look_at_displaced()
        elif change.key.startswith(keys.APPS):
            for key in self._state.jobs.calls():  # to ask each when it is due would take too long
                self._turns.set(key, self.clock.now_ms())
        return super().changed(change)

    def update(self, key: str) -> None:
        """Update what is derived from a record, which is new, has changed or is gone."""
        super().update(key)
        if keys.is_under(key, keys.JOBS):
            self._update_job(key)
        elif keys.is_under(key, keys.TASKS):
            self._sets.setdefault(key.split("/")[1], []).append(key)
            self._note_displaced(key, self.view.get(key))
        elif keys.is_under(key, keys.ATTEMPTS) and self.view.get(key) is None:
            self._look_at_children(keys.attempt_parts(key)[0])

    def _note_displaced(self, key: str, entry: Entry[Job] | Entry[Task] | None) -> None:
        if entry is not None and has_given_way(entry.record):
            self._displaced.add(key)
        else:
            self._displaced.discard(key)

    def _look_at_displaced(self) -> None:
        for key in sorted(self._displaced):
            self._turns.set(key, self.due_at(key))

    def _look_at_children(self, job_id: str) -> None:
        for child in map(keys.job, self._owned.by(job_id)):
            self._turns.set(child, self.due_at(child))

    def _update_job(self, key: Key[Job]) -> None:
        job_id, entry = keys.last(key), self.view.get(key)
        self._note_displaced(key, entry)
        self._owned.update(job_id, entry.record if entry is not None else None)
        if entry is None or entry.record.cancel_ms or entry.record.state in TERMINAL:
            self._look_at_children(job_id)
        if entry is None:
            self._waiters.discard(job_id)
            self._insistent.discard(job_id)
            return
        record, spec = entry.record, self.view.get(keys.spec(job_id))
        assert spec is not None, "a job has its spec"
        if spec.record.concurrency:
            self._line_up(job_id, record, spec.record)
        if record.state in TERMINAL:
            if record.parent:
                self._turns.set(parent := keys.job(record.parent), self.due_at(parent))
            return
        if record.tasks > 1:
            self._sets.setdefault(job_id, [])
            if spec.record.schedule_timeout_ms:  # a hold stops that clock
                for task, _ in self.view.scan(keys.tasks_of(job_id)):
                    self._turns.set(task, self.due_at(task))
        if record.cancel_ms or record.stop:  # then nothing waits for a lost node to return
            for attempt, _ in self.view.scan(keys.attempts_of(job_id)):
                self.update(attempt)

    def _node_changed(self, node: str) -> None:
        """Update the node's attempts, and those of lost nodes, whose jobs it may be able to run.

        Any node may be the one to adopt the attempts in a pool, so these are updated too.
        """
        sessions = self.view.scan(keys.SESSIONS)
        nodes = {node, *(keys.last(key) for key, entry in sessions if entry.record.state != "up")}
        for attempt, entry in self.view.scan(keys.ATTEMPTS):
            if entry.record.node in nodes or entry.record.pool:
                self.update(attempt)

    # -- lines behind concurrency keys

    def _line_up(self, job_id: str, record: Job, spec: JobSpec) -> None:
        """Keep a waiting job in the queues of its keys. When it leaves, check the next job."""
        self._waiters.discard(job_id)
        self._insistent.discard(job_id)
        if record.state == "waiting":
            self._waiters.add(job_id, record, spec)
        insists = any(concurrency.on_limit != "queue" for concurrency in spec.concurrency)
        if insists and record.state in ("waiting", "pending"):
            self._insistent.add(job_id, record, spec)
        for concurrency in spec.concurrency:
            self._look_at_line(hash_of(concurrency))

    def _permit_changed(self, hashed: str) -> None:
        """Check the jobs that want a permit which has just been freed or taken."""
        self._look_at_line(hashed)
        for job_id in self._insistent.first(hashed, self.per_turn):
            self._turns.set(keys.job(job_id), job.due_at(self.view, keys.job(job_id)))

    def _look_at_line(self, hashed: str) -> None:
        """Admit the first job in a key's queue that no other key blocks."""
        now_ms = self.clock.now_ms()
        for job_id in self._waiters.candidates(hashed, _LINE):
            due_ms = job.due_at(self.view, keys.job(job_id))
            self._turns.set(keys.job(job_id), due_ms)
            if due_ms is not None and due_ms <= now_ms:
                return

    def _line_moves(self, key: str) -> bool:
        """Return whether another job in the same queue as this job is about to be admitted."""
        spec, now_ms = self.view.get(keys.spec(keys.last(key))), self.clock.now_ms()
        in_line = {
            keys.job(job_id)
            for concurrency in (spec.record.concurrency if spec is not None else ())
            for job_id in self._waiters.candidates(hash_of(concurrency), _LINE)
        }
        return any(
            self.undecided(other) or self._turns.is_due(other, now_ms) for other in in_line - {key}
        )

    # -- deciding

    def decide(self) -> Iterator[Effect]:
        """Advance the fan-outs that changed, then do what is due."""
        sets, self._sets = self._sets, {}
        for job_id, members in sets.items():
            if self._is_open(job_id) and self._homes.rank(keys.job(job_id)) is not None:
                yield Tell(addresses.task_set(job_id), Advance(tuple(members)))
        yield from super().decide()

    def _is_open(self, job_id: str) -> bool:
        entry = self.view.get(keys.job(job_id))
        return entry is not None and entry.record.state not in TERMINAL

    def records_to_check(self, kind: str) -> Rows[object]:
        """Skip the finished jobs. They fill the store, and have nothing due."""
        if kind != keys.JOBS:
            return super().records_to_check(kind)
        return ((key, job) for key in self._state.jobs.unfinished() if (job := self.view.get(key)))

    def check(self, key: str, entry: Entry[object]) -> Effects:
        """Check a record in the reconcile pass, and advance a fan-out."""
        if isinstance(entry.record, Job) and entry.record.tasks > 1:
            self._sets.setdefault(keys.last(key), [])  # its entity may have been given up
        return super().check(key, entry)

    def is_missed(self, key: str) -> bool:
        """Return whether something is due that neither the due index nor a queue knows about."""
        return super().is_missed(key) and not self._line_moves(key)
