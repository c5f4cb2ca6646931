"""A model of a worker whose cluster is backed up, cut off and restored, perhaps several times.

Decisions are the product's. The old cluster may come back, and the worker may crash, between any
two steps of an adoption. `tests/unit/cluster/test_snapshots.py` crashes the switch on a real disk.

Invariants:
descent    The worker follows only a cluster that descends from its own.
confirmed  It follows only a cluster whose admin has adopted it.
orphaned   It never leaves a cluster that it reaches.
once       No attempt starts twice on the worker.
alone      Two attempts of one job never run side by side.
continues  An attempt that both clusters show as running survives the switch.
data       A switch deletes no dataset and no checkpoint.
logs       A log that the new cluster has never heard of gets into a dataset.
waits      Jobs wait for the worker that has their datasets or checkpoints.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from actors import limits
from actors.core.cluster import adoption, restore, session
from actors.core.cluster.lacked_sets import LackedSets
from actors.core.files import datasets, holders
from actors.core.files.listing import Summary
from actors.core.files.restore import only_holder
from actors.core.job import task_set
from actors.core.job.files.checkpoint import is_kept
from actors.core.job.files.checkpoint_wait import bound_to
from actors.core.job.outages import carryover
from actors.core.job.work import load
from actors.core.store.state import State
from actors.model import keys
from actors.model.codec import RECORD_TYPES, SCHEMA
from actors.model.dataset import Dataset
from actors.model.epoch import Epoch, Member
from actors.model.node import NodeRecord
from actors.model.spec import Checkpoint, NodeLost
from tests.sim.violation import need
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST


class Cluster(Given):
    """A cluster with the worker `NODE`. Its attributes are the model's truth."""

    def __init__(self, name: str) -> None:
        super().__init__()
        self.name, self.ancestors, self.is_confirmed = name, set(), False
        self.claimed = set()
        self.commit(NEWEST)
        self.open_session()

    def open_session(self) -> None:
        record = NodeRecord("pc", key=b"pc", worker=True)
        self.commit(session.open_session(self.state, NODE, 1, "pc", self.now, record=record))
        self.session = self.state.revision

    def restored(self, name: str) -> Cluster:
        new, old = Cluster(name), self.state
        new.ancestors, new.state = {*self.ancestors, self.name}, State()
        new.claimed = set(self.claimed)
        rows = [(key, *old.raw(key)) for kind in RECORD_TYPES for key, _ in old.scan(f"{kind}/")]
        new.state.restore(restore.leaped(old.revision), rows, b"")
        times = {"made_ms": self.now, "now_ms": self.now}
        for txn in restore.starting_txns(
            new.state, cluster=self.name, backup=old.revision, sealing=(), **times
        ):
            new.commit(txn)
        for txn in only_holder(new.state, "cloud", (), self.now):
            new.commit(txn)
        for key, entry in new.state.scan(keys.DATASETS):
            need(entry.record.set in LackedSets(new.state, "cloud"), "waits", key)
        return new

    def pending(self) -> Iterator[tuple[str, int]]:
        """Advance the fan-outs, and yield the tasks that can be claimed."""
        for key, entry in list(self.state.scan(keys.JOBS)):
            while txn := task_set.advance(self.state, job_id := keys.last(key), self.now):
                self.commit(txn)
            for index in range(entry.record.tasks):
                if (work := load(self.state, job_id, index)) and work.record.state == "pending":
                    yield job_id, index

    def carry_over(self, page: carryover.Carryover) -> Iterator[None]:
        while txn := carryover.next_txn(self.state, NODE, page, self.now):
            self.commit(txn)
            yield

    def attempts(self) -> set[str]:
        return {key for key, _ in self.state.scan(keys.ATTEMPTS)}


class Worker:
    """The worker's processes and disk, and all clusters."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.own = Cluster("first")
        self.clusters = [self.own, Cluster("unrelated")]
        self.is_linked, self.step, self.switches = True, 0, 0
        self.running, self.started, self.checkpoints = set(), set(), set()
        self.adoption: Iterator[None] = iter(())

    def play(self) -> None:
        """Raises ViolationError."""
        work = [self._submit, self._claim, self._claim, self._end, self._push]
        trouble = [self._restore, self._confirm, self._toggle_link, self._start_over]
        for self.step in range(80):
            self.random.choice(trouble + work * self.is_linked)()
            while self.random.random() < 0.7:
                next(self.adoption, None)

    def _submit(self) -> None:
        self.own.minted = self.step
        fan_out = self.random.choice([{}, {"tasks": 3, "parallelism": 2, "min_success": 1}])
        self.own.accept(checkpoint=Checkpoint(), node_lost=NodeLost(then="requeue"), **fan_out)

    def _claim(self) -> None:
        if pending := list(self.own.pending()):
            self._start(self.own.claim(*self.random.choice(pending)))

    def _start(self, attempt: str) -> None:
        task = keys.attempt_parts(attempt)[:2]
        need(all(keys.attempt_parts(each)[:2] != task for each in self.running), "alone", attempt)
        need(attempt not in self.started, "once", attempt)
        self.running.add(attempt)
        self.started.add(attempt)
        self.own.claimed.add(attempt)
        self.checkpoints.add(task)

    def _end(self) -> None:
        if self.running:
            self.running.remove(attempt := self.random.choice(sorted(self.running)))
            self.own.finish(attempt, self.random.choice(["preempted", "preempted", "failed"]))

    def _push(self) -> None:
        own, digest = self.own, f"{self.step:02x}" * 32
        own.commit(holders.hold(own.state, Summary(digest, 1, 1), NODE, own.now))
        contents = Dataset(digest, 1, 1, NODE, own.now)
        own.commit(datasets.put(own.state, self.random.choice("ab"), contents))

    def _restore(self) -> None:
        if self.random.random() < 0.4:
            source = self.random.choice([self.own, self.random.choice(self.clusters)])
            self.clusters.append(source.restored(f"restored{self.step}"))

    def _confirm(self) -> None:
        cluster = self.random.choice(self.clusters)
        if txn := adoption.adopt(cluster.state, NODE, cluster.now):
            cluster.commit(txn)
            cluster.is_confirmed = True

    def _toggle_link(self) -> None:
        self.is_linked = not self.is_linked

    def _start_over(self) -> None:
        """The worker crashes, or its voter's name now leads to another cluster."""
        self.adoption = self._follow(self.random.choice(self.clusters))

    def _follow(self, new: Cluster) -> Iterator[None]:
        old, protected, copied = self.own, set(), set()
        descent = adoption.descent(new.state, new.name, NODE, adoption.AskDescent(SCHEMA))
        if adoption.why_not_follow(old.name, descent):
            return
        reported = old.state.revision
        if not self._may_leave(reported):
            return
        shared = self.running & new.attempts()
        logs = sorted(self.started)
        for page in carryover.report(old.state, NODE, sorted(self.checkpoints), logs=logs):
            yield from new.carry_over(page)
            copied.update(carryover.unknown_attempts(new.state, NODE, page.logs))
            protected.update(carryover.unknown_checkpoints(new.state, NODE, page))
        copy = Summary(f"{self.step + 128:02x}" * 32, 1, 1)
        held = carryover.held_logs(NODE, copy, new.now)
        yield from new.carry_over(carryover.Carryover(page.running, files=[held]))
        yield
        if self._may_leave(reported):
            need(shared <= new.attempts(), "continues", str(shared))
            self.checkpoints -= protected
            self._switch(old, new)
            need(set(logs) <= new.claimed | copied, "logs", str(logs))
            need(bool(datasets.dataset_of(new.state, copy.digest)), "logs", copy.digest)

    def _may_leave(self, reported: int) -> bool:
        epoch = Epoch(1, self.own.name, (Member("cloud"),), 1)
        silent_s = 0 if self.is_linked else limits.ADOPTION_SILENCE_S
        return adoption.may_leave(self.own.state, NODE, epoch, silent_s, reported)

    def _switch(self, old: Cluster, new: Cluster) -> None:
        need(old.name in new.ancestors, "descent", new.name)
        need(new.is_confirmed, "confirmed", new.name)
        need(not self.is_linked, "orphaned", new.name)
        self.own, self.is_linked, self.switches = new, True, self.switches + 1
        new.open_session()
        for attempt in sorted(new.attempts() - self.running):  # slots don't wait for the agent
            self._start(attempt)
        self.running &= new.attempts()
        for key, entry in old.state.scan(keys.DATASETS):
            need(bool(datasets.dataset_of(new.state, entry.record.set)), "data", key)
        for each in self.checkpoints:
            need(is_kept(new.state, NODE, *each), "data", str(each))
            work = load(new.state, *each)
            if work.record.state == "pending":
                bound = bound_to(new.state, work.job_id, work.job, each[1], work.record, work.spec)
                need(
                    bound is not None and bound.node == NODE and bound.until_ms != 0,
                    "waits",
                    str(each),
                )
