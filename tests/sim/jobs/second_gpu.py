"""A model of a training on two machines, which sleep, lose power, get busy and are removed.

The decisions and the scheduler's queue are the product's. The model knows which disk has the newest
checkpoint, and since when the job has had to do without that machine.

Invariants:
waits   The job leaves the node of its checkpoint only after `checkpoint.wait`, or its removal.
moves   Then it does leave, if the other node is free.
goes on A lost attempt uses no retry, up to `REQUEUES` times.
warns   The job's warning names the last attempt that started without the newest checkpoint.
kept    No node deletes a checkpoint before the job has succeeded.
"""

from __future__ import annotations

from random import Random

from actors import limits
from actors.core import job
from actors.core.cluster import node_state, session
from actors.core.cluster.absence import is_waited_for
from actors.core.files.kept import KeptFolder, job_folder
from actors.core.job.files.checkpoint_wait import checkpoint_notices
from actors.core.job.files.moves import arrive, awaited_by
from actors.core.job.kept_files import folder_dates
from actors.core.job.work import put
from actors.core.retention.folder_limits import FolderAge, groups_of, surplus
from actors.core.scheduling.waiting import WaitingWork
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.node import NodeRecord
from actors.model.spec import Checkpoint, NodeLost
from tests.sim.violation import need
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST

_STEP_MS = NodeLost().wait_ms
_WAIT_MS = 5 * _STEP_MS


class Training(Given):
    """`home` has the newest checkpoint, and the job may leave it from `free_ms` on."""

    def __init__(self, seed: int) -> None:
        super().__init__()
        self.random = Random(seed)
        self.commit(NEWEST)
        self.members, self.away, self.busy = [NODE, "n1"], set[str](), set[str]()
        self.commit(session.open_session(self.state, "n1", 1, "second", self.now))
        self.commit(Txn((), tuple(put(keys.node(n), NodeRecord(n)) for n in self.members)))
        self.id = self.accept(checkpoint=Checkpoint(wait_ms=_WAIT_MS))
        self.queue = WaitingWork(self.state, lambda: self.now, claiming=(), lending=())
        self.told: dict[str, int] = {}  # the revisions that the queue has seen
        self.attempt, self.home, self.disks = self.claim(self.id), NODE, {NODE}
        self.free_ms, self.fresh_n, self.is_given_up = 0, 0, False

    def play(self, steps: int = 60) -> None:
        """Raises ViolationError."""
        moves = [self._toggle, self._occupy, self._interrupt, self._remove, lambda _: None]
        weights = [3, *(self.random.choice([0.5, 3]) for _ in range(3)), self.random.choice([0, 8])]
        for _ in range(steps):
            self.now += _STEP_MS
            self.random.choices(moves, weights)[0](self.random.choice(self.members))
            self._give_up()
            if (record := self.job(self.id)).state == "failed":
                need(record.requeues == limits.REQUEUES, "goes on", record.detail)
                return
            self._tell_queue()
            self.queue.revisit()
            self._schedule()
            self._check()

    def _toggle(self, node: str) -> None:
        self.away ^= {node}
        if node in self.away:
            self.commit(session.end_session(self.state, node, "lost", self.now))
        else:
            self.commit(session.open_session(self.state, node, self.now, node, self.now))
        if node != self.home:
            return
        if self.attempt or self.is_given_up:
            has_waited = self.is_given_up and node in self.away
            self.free_ms = self.now + (0 if has_waited else _WAIT_MS)
        if self.random.random() < 0.5:  # it was off, and not asleep
            self._end("lost", "node_lost", "vanished")

    def _occupy(self, node: str) -> None:
        self.busy ^= {node}

    def _interrupt(self, _: str) -> None:
        self._end("preempted", "evicted", "gpu_lost")

    def _end(self, outcome: str, reason: str, cause: str) -> None:
        if self.attempt and self.home not in self.away:
            self.finish(self.attempt, outcome, reason, cause=cause)
            self.attempt, self.free_ms = "", self.now + _WAIT_MS
            self.queue.update(keys.job(self.id))

    def _remove(self, node: str) -> None:
        if node not in self.away or len(self.members) == 1:
            return
        if is_waited_for(self.state, node):
            self.commit(node_state.drain(self.state, node, "requeue", by_ms=0, now_ms=self.now))
        self._give_up()
        need(not node_state.running_on(self.state, node), "moves", "it blocks the removal")
        self.commit(Txn((), ((keys.session(node), None), (keys.node(node), None))))
        self.members.remove(node)
        if node == self.home:
            self.free_ms = self.now

    def _tell_queue(self) -> None:
        """Pass on the changes of the nodes' records, as the scheduler's feed does."""
        rows = (*self.state.scan(keys.SESSIONS), *self.state.scan(keys.NODES))
        current: dict[str, int] = {key: entry.revision for key, entry in rows}
        for key, _ in sorted(current.items() ^ self.told.items()):
            self.queue.watched_changed(key)
        self.told = current

    def _give_up(self) -> None:
        if self.attempt and (txn := job.lose(self.state, self.attempt, now_ms=self.now, rand=0)):
            self.commit(txn)
            self.attempt, self.is_given_up = "", True
            self.queue.update(keys.job(self.id))

    def _schedule(self) -> None:
        free = [node for node in self.members if node not in self.away | self.busy]
        if offered := [node for node in free if self._is_offered_to(node)]:
            self._start(self.random.choice(offered))
        is_training = self.attempt and self.home not in self.away
        need(bool(is_training or not free or self.now < self.free_ms), "moves", "it still waits")

    def _is_offered_to(self, node: str) -> bool:
        backlog = self.queue.backlog
        return any(backlog.fitting(lambda spec: spec.placement.node in (None, node), self.now, ()))

    def _start(self, node: str) -> None:
        revision = self.state.get(keys.session(node)).revision
        self.attempt = self.claim(self.id, node=node, session_revision=revision)
        self.queue.update(keys.job(self.id))
        if node != self.home:
            need(self.now >= self.free_ms, "waits", f"it left {self.free_ms - self.now} ms early")
            if self.home in self.away:
                self.fresh_n = self.job(self.id).n
            else:
                self.commit(
                    arrive(self.state, awaited_by(self.state, self.attempt), node, self.now)
                )
        self.home, self.is_given_up = node, False
        self.disks.add(node)

    def _check(self) -> None:
        notices = checkpoint_notices(self.state, self.id, self.job(self.id))
        warning = "; ".join(notice.message for notice in notices)
        told = warning.partition(" started from ")[0]
        need(told == (f"attempt {self.fresh_n}" if self.fresh_n else ""), "warns", told)
        folder = KeptFolder(
            job_folder(self.id, 0), 0, is_uncollected=False, seen_ms=0, is_left=True
        )
        for node in self.disks.intersection(self.members):
            groups = groups_of(self.state, node, [folder], FolderAge(0, is_set=True))
            is_swept = surplus(self.state, groups, self.now)
            need(folder_dates.is_needed(self.state, node, folder) and not is_swept, "kept", node)
