"""One run: producers and readers at every node, while the cluster is broken in every way."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from functools import partial
from typing import Any
from unittest import mock

from actors import addresses
from actors.core.topic import batch
from actors.core.topic.grants import check_removal
from actors.core.topic.requests import Fetch, Fetched, Produce, Produced
from actors.core.topic.topics import create_topic
from actors.errors import Conflict, JobdError
from actors.model.topic import Topic
from actors.runtime import Faults
from actors.topics.partition import Look
from actors.topics.partitions import ReleasePartitions
from tests.sim.cluster.host import at
from tests.sim.outcome import Outcome, broken_by
from tests.sim.topics.cluster import Cluster
from tests.sim.topics.monitor import Monitor
from tests.sim.violation import ViolationError, need
from tests.support.progress import stalled

_FAULTS_S = 15.0
_LOSSY = Faults(drop=0.002, duplicate=0.02, reorder=0.2, max_delay_s=0.03, work_s=0.02)


class Simulation:
    """A cluster with one topic."""

    def __init__(
        self, seed: int, size: int, faults: Faults, *, voters: int = 0, retention_bytes: int = 0
    ) -> None:
        self.monitor = Monitor()
        self.cluster = self.monitor.cluster = Cluster(seed, size, faults, self.monitor.changed)
        self.host, self.rng = self.cluster.host, self.cluster.rng
        self.cluster.voters = self.cluster.nodes[: voters or size]
        self.coverage: Counter[str] = Counter()
        self.doors = self.cluster.nodes  # where clients ask
        self.steps = 0
        self._sent = 0
        self._read: Counter[str] = Counter()  # how far the readers have come, by partition
        self._is_working = True
        self._crashes: list[BaseException] = []
        self.host.supervision.crashed = lambda *what: self._crashes.append(what[-1])  # type: ignore[method-assign]
        self.run_for(0.2)
        topic = Topic("t", 2, 0, retention_bytes=retention_bytes)
        self.partitions = [topic.partition_id(n) for n in range(topic.partitions)]
        self.cluster.commit(create_topic(self.cluster.store, self.cluster.voters, "t", topic))

    def run_until(self, condition: Callable[[], bool], limit_s: float) -> bool:
        end_s = self.host.clock.elapsed_s + limit_s
        while not condition():
            if self.host.clock.elapsed_s > end_s or not self.host.step():
                return False
            self.steps += 1
            self.monitor.check()
            if self._crashes:
                raise ViolationError("T5", repr(self._crashes))
        return True

    def run_for(self, seconds: float) -> None:
        self.run_until(lambda: False, seconds)

    # -- clients

    def _ask(self, request: Produce | Fetch, then: Callable[[Any], None]) -> None:
        """Ask at any node; `then` gets the answer, None for an error."""
        node = self.rng.choice(self.doors)
        future = self.host.ask(at(node, addresses.TOPIC_ROUTER), request, timeout_s=2.0)

        def done() -> None:
            answer = None
            with suppress(JobdError):
                answer = future.get(timeout=0)
            self.host.call_later(0, then, answer)

        future.add_done_callback(done)

    def _soon(self, function: Callable[..., None], *args: Any) -> None:
        self.host.call_later(self.rng.uniform(0, 0.1), function, *args)

    def produce(self, partition: str, then: Callable[[], None], *, repeats: bool = True) -> None:
        """Send a new batch, and again until it is acknowledged."""
        self._sent += 1
        records = [batch.Record(0, 0, None, b"%d" % self._sent)] * self.rng.randint(1, 3)
        request = Produce(partition, batch.with_id(batch.encode(records), str(self._sent), b""))

        def answered(produced: Produced | None) -> None:
            if produced is None:
                if repeats:
                    self._soon(self._ask, request, answered)
                return
            self.coverage["repeat" if produced.is_repeat else "acknowledged"] += 1
            self.monitor.told(partition, produced.base, batch.header(request.batch).id)
            self._soon(then)

        self._ask(request, answered)

    def keep_producing(self, partition: str) -> None:
        if self._is_working:
            self.produce(partition, lambda: self.keep_producing(partition))

    def keep_reading(self, partition: str, offset: int) -> None:
        def answered(fetched: Fetched | None) -> None:
            if fetched is not None:
                self.monitor.fetched(partition, offset, fetched)
                self._read[partition] = max(self._read[partition], fetched.next)
                self.coverage["read below the start"] += offset < fetched.start
            again = 0 if self.rng.random() < 0.02 else offset if fetched is None else fetched.next
            self._soon(self.keep_reading, partition, again)

        if self._is_working:
            self._ask(Fetch(partition, offset, 1000, wait_ms=500), answered)

    # -- faults

    def _is_intact(self) -> bool:
        """Return whether each partition has three whole copies, so that one may be lost."""
        for partition in self.partitions:
            grant = self.cluster.grant(partition)
            assert grant is not None
            disks = [self.cluster.disks[node] for node in grant.copies]
            whole = [d for d in disks if d.state(partition).is_whole and not d.damaged]
            if len(whole) < 3 or grant.next_copies:
                return False
        return True

    def _restart(self, *nodes: str, loses_files: bool = False) -> None:
        for node in nodes:
            if node in self.cluster.running:
                self.cluster.kill(node)
                self.host.call_later(self.rng.choice((0.01, 0.3, 2.0)), self.cluster.start, node)
                if loses_files and self._is_intact():
                    self.coverage["files removed"] += 1
                    for partition in self.partitions:
                        self.cluster.disks[node].remove(partition)

    def _stop(self, node: str) -> None:
        self.host.ask(at(node, addresses.PARTITIONS), ReleasePartitions())
        self.host.call_later(0.5, self._restart, node)

    def _end_actor(self, node: str) -> None:
        address = at(node, addresses.partition(self.rng.choice(self.partitions)))
        self.host.stop(address)
        self.host.call_later(0.001, self.host.tell, address, Look())

    def _fill(self, node: str, how: str) -> None:
        setattr(self.cluster.disks[node], how, True)
        self.host.call_later(self.rng.uniform(0, 2), setattr, self.cluster.disks[node], how, False)

    def _damage(self, node: str) -> None:
        partition = self.rng.choice(self.partitions)
        stored = self.cluster.disks[node].batches.get(partition)
        if stored and self._is_intact():
            self.cluster.disks[node].damaged.add((partition, self.rng.choice(stored)[0].base))

    def _change_vote(self, node: str) -> None:
        cluster = self.cluster
        if node not in cluster.voters:
            cluster.voters = (*cluster.voters, node)
        elif len(cluster.voters) > 3:
            with suppress(Conflict):
                check_removal(cluster.store, node)
                cluster.voters = tuple(each for each in cluster.voters if each != node)

    def _cut(self, node: str) -> None:
        if self.rng.random() < 0.5:
            self.cluster.isolate(node)
        else:
            self.host.cut(node, self.rng.choice([n for n in self.cluster.nodes if n != node]))
        self.host.call_later(self.rng.uniform(0.1, 3), self.cluster.heal)

    def break_something(self) -> None:
        cluster, rng = self.cluster, self.rng
        grant = cluster.grant(rng.choice(self.partitions))
        assert grant is not None
        node = grant.owner if rng.random() < 0.5 else rng.choice(cluster.nodes)
        faults: dict[str, Callable[[], None]] = {
            "kill": lambda: self._restart(node),
            "kill without files": lambda: self._restart(node, loses_files=True),
            "power loss of all": lambda: self._restart(*cluster.nodes),
            "stop": lambda: self._stop(node),
            "pause": lambda: self.host.pause(node, rng.uniform(0.1, 3)),
            "cut": lambda: self._cut(node),
            "end of an actor": lambda: self._end_actor(node),
            "full disk": lambda: self._fill(node, "is_full"),
            "share used": lambda: self._fill(node, "is_over_share"),
            "damage": lambda: self._damage(node),
            "vote": lambda: self._change_vote(node),
        }
        [name] = rng.choices(list(faults), (3, 3, 1, 1, 2, 4, 2, 1, 1, 1, 3))
        self.coverage[name] += 1
        faults[name]()

    # -- a whole run

    def run(self) -> None:
        for partition in self.partitions:
            for _ in range(3):
                self.keep_producing(partition)
            self.keep_reading(partition, 0)
        while self.host.clock.elapsed_s < _FAULTS_S:
            self.run_for(self.rng.expovariate(1.5))
            self.break_something()
        self.host.faults = Faults()
        self.run_for(3.5)
        self.check_progress()
        self.settle()

    def check_progress(self) -> None:
        """Require that the readers pass every known batch, while the producers go on."""
        ends = [max(self.monitor.known[each], default=-1) + 1 for each in self.partitions]
        problem = stalled(
            ends,
            lambda: [self._read[each] for each in self.partitions],
            partial(self.run_until, limit_s=30),
        )
        need(not problem, "T4", problem)

    def settle(self) -> None:
        """End the work, and require T4."""
        self._is_working, self.doors = False, tuple(self.cluster.running)
        waiting = set(self.partitions)
        for partition in self.partitions:
            self.produce(partition, lambda each=partition: waiting.discard(each))  # type: ignore[misc]
        for _ in range(60):
            self.run_for(0.5)
            if not waiting and all(map(self.monitor.is_settled, self.partitions)):
                return
        need(False, "T4", f"{[self.cluster.grant(each) for each in self.partitions]}, {waiting}")


def small_appends() -> AbstractContextManager[object]:
    """Have a copy that catches up need many appends."""
    return mock.patch("actors.limits.TOPIC_BATCH_BYTES", 400)


def run_seed(seed: int) -> Outcome:
    """Run three or five nodes; some begin with one voter."""
    size = 5 if seed % 2 else 3
    voters = 1 if seed % 5 == 0 else size - seed % 2
    simulation = Simulation(seed, size, _LOSSY, voters=voters, retention_bytes=seed % 3 * 3000)
    with small_appends():
        letter, text = broken_by(simulation.run)
    coverage = simulation.coverage
    kills = coverage["kill"] + coverage["kill without files"]
    trace = simulation.host.trace_hash
    return Outcome(seed, letter, text, trace, simulation.steps, kills, 0, dict(coverage))
