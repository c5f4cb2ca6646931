"""Nodes with the product's actors of topics, over a stand-in for consensus.

The store has one order of transactions. Each node applies it late, and not at all while it is cut
off from the majority. A session is lost when its node has been silent for the failure timeout.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator

from actors import addresses
from actors.core.cluster.session import end_session, open_session, session_revision
from actors.core.store.state import State
from actors.core.store.txn import Result, Txn
from actors.core.timing.ageing import Ageing
from actors.model import keys
from actors.model.topic import Grant
from actors.runtime import (
    After,
    Context,
    Effect,
    Effects,
    Faults,
    LoopActor,
    Reply,
    ReplyTo,
    Tell,
    ThreadActor,
    handles,
)
from actors.store.replica_messages import Nudge, SubmitTxn, Subscribe
from actors.topics.journal import TopicJournal, TopicWriter
from actors.topics.local import LocalNode
from actors.topics.partition import Partition
from actors.topics.partitions import Partitions
from actors.topics.reader import TopicReader
from actors.topics.router import TopicRouter
from actors.topics.upkeep import TopicUpkeep
from tests.sim.cluster.host import ClusterHost, at
from tests.sim.topics.disk import MemoryLog
from tests.sim.violation import need

FAILURE_TIMEOUT_S = 1.0
_STEP_S = 0.05


def _fatal(error: Exception) -> None:
    need(False, "disk", str(error))


class _Step:
    pass


class _Replica(LoopActor):
    """Every step it orders what was submitted and applies what was ordered, if it can."""

    def __init__(self, cluster: Cluster, node: str, state: State) -> None:
        super().__init__()
        self._cluster, self._node, self._state = cluster, node, state
        self._applied = 0
        self._submitted: list[tuple[Txn, ReplyTo | None]] = []
        self._ordered: dict[int, ReplyTo | None] = {}

    def on_start(self) -> Effects:
        return [After(0, _Step())]

    @handles(Subscribe)
    def subscribe(self, message: Subscribe, context: Context) -> Effects:
        return None

    @handles(SubmitTxn)
    def submit(self, message: SubmitTxn, context: Context) -> Effects:
        self._submitted.append((message.txn, context.reply))
        return None

    @handles(_Step)
    def step(self, message: _Step, context: Context) -> Iterator[Effect]:
        cluster = self._cluster
        yield After(self.rng.uniform(0.2, 1.8) * _STEP_S, _Step())
        if self._node in cluster.cut_off:
            return
        cluster.heard(self._node)
        for txn, reply in self._submitted:
            self._ordered[len(cluster.order)] = reply
            cluster.commit(txn)
        self._submitted.clear()
        before = self._state.revision
        for index in range(self._applied, len(cluster.order)):
            result = self._state.apply(cluster.order[index])
            yield Reply(self._ordered.pop(index, None), result)
        self._applied = len(cluster.order)
        if self._state.revision > before:
            yield Tell(addresses.PARTITIONS, Nudge())


class Cluster:
    """`store` is the state with all that was ordered. `changed` is told each changed partition."""

    def __init__(
        self, seed: int, size: int, faults: Faults, changed: Callable[[str], None]
    ) -> None:
        self.host = ClusterHost(seed, faults=faults)
        self.rng = random.Random(f"{seed}/topics")
        self.nodes = tuple(f"n{n}" for n in range(1, size + 1))
        self.voters = self.nodes
        self.disks = {node: MemoryLog(changed) for node in self.nodes}
        self.store = State()
        self.order: list[Txn] = []
        self.cut_off: set[str] = set()
        self.running: dict[str, LocalNode] = {}
        self._changed = changed
        self._incarnations = dict.fromkeys(self.nodes, 0)
        self._heard_s = dict.fromkeys(self.nodes, 0.0)
        for node in self.nodes:
            self.start(node)

    def grant(self, partition: str) -> Grant | None:
        entry = self.store.get(keys.partition(partition))
        return entry.record if entry is not None else None

    def commit(self, txn: Txn) -> Result:
        self.order.append(txn)
        result = self.store.apply(txn)
        for key, _ in txn.ops:
            if keys.kind(key) == "partition":
                self._changed(keys.last(key))
        return result

    def heard(self, node: str) -> None:
        """Keep the session of a node open, and end those of the silent ones."""
        now_s = self._heard_s[node] = self.host.clock.elapsed_s
        if session_revision(self.store, node, self._incarnations[node]) is None:
            self._incarnations[node] += 1
            self.commit(open_session(self.store, node, self._incarnations[node], node, 0))
        for other, heard_s in self._heard_s.items():
            is_silent = now_s - heard_s > FAILURE_TIMEOUT_S
            if is_silent and (lost := end_session(self.store, other, "lost", 0)):
                self.commit(lost)

    def start(self, node: str) -> None:
        """Start a process with nothing in memory."""
        host, disk, state = self.host, self.disks[node], State()
        self._incarnations[node] += 1
        local = self.running[node] = LocalNode(
            node,
            state,
            incarnation=lambda: self._incarnations[node],
            voters=lambda: self.voters,
            has_room=disk.has_room,
            is_disk_full=disk.is_disk_full,
            ageing=Ageing(host.clock),
        )
        host.entities(at(node, addresses.partition("")), lambda a: Partition(local, keys.last(a)))
        actors: dict[str, Callable[[], LoopActor | ThreadActor]] = {
            addresses.REPLICA: lambda: _Replica(self, node, state),
            addresses.TOPIC_WRITER: lambda: TopicWriter(disk, _fatal),
            addresses.TOPIC_UPKEEP: lambda: TopicUpkeep(disk, _fatal),
            addresses.TOPIC_JOURNAL: lambda: TopicJournal(local.ageing.now_ms),
            addresses.TOPIC_READER: lambda: TopicReader(disk),
            addresses.TOPIC_ROUTER: lambda: TopicRouter(state, node),
            addresses.PARTITIONS: lambda: Partitions(local, disk.partitions()),
        }
        for address, make in actors.items():
            host.spawn(make, at(node, address))

    def kill(self, node: str) -> None:
        """Cut the power: what no thread has written is lost."""
        del self.running[node]
        self.host.crash(at(node, "/"))

    def isolate(self, node: str) -> None:
        self.cut_off.add(node)
        self.host.partition({node}, set(self.nodes) - {node})

    def heal(self) -> None:
        self.cut_off.clear()
        self.host.heal()
