"""A replica survives a peer that has forgotten its votes and contradicts the order."""

from types import SimpleNamespace

import pytest

from actors import addresses
from actors.core.consensus.group import Receive
from actors.core.consensus.messages import Accept, Commit, Fetched, Packet, RecoverAck
from actors.model.reports import Report
from actors.runtime.messages.address import at_node
from actors.store.image_backlog import ImageBacklog
from actors.store.replica import ConsensusReplica
from tests.unit.consensus.group import CLUSTER, Cluster, epoch_of, put

NEW, OTHER, WAITING, EXECUTED = (2, 9, 1), (2, 9, 2), (3, 9, 1), (1, 1, 1)
WAITING_TS = 500


def packet(*messages, incarnation=1):
    return Packet(CLUSTER, 1, 2, incarnation, 0, 0, 0, (), 0, messages)


def fetched(*commands):
    return Fetched(4, tuple((1, ts, id_, b"") for ts, id_ in commands), 1)


@pytest.fixture
def node():
    """A voter that has executed three commands, and knows the timestamp of a fourth."""
    cluster = Cluster(epoch_of("a", "b", "c", quorum_size=2))
    for key in "xyz":
        cluster.submit("a", put(key))
        cluster.settle(100)
    cluster.step("a", Receive("b", packet(Commit(WAITING, WAITING_TS))))
    assert cluster["a"].chain.index == 3
    return cluster["a"]


CONTRADICTIONS = {
    "a decision before an executed command": [Commit(NEW, 1)],
    "another timestamp for a decided command": [Commit(WAITING, WAITING_TS + 1)],
    "two timestamps in one packet": [Commit(NEW, 100), Commit(NEW, 101)],
    "a value to accept before an executed command": [Accept(NEW, b"", (2, 3), 1, 5)],
    "a value accepted before an executed command": [RecoverAck(NEW, 1, False, 2, 1, 4)],
    "a next command before an executed one": [fetched((1, NEW))],
    "next commands out of order": [fetched((101, NEW), (100, OTHER))],
    "a command executed twice": [fetched((100, EXECUTED))],
    "a next command twice": [fetched((100, NEW), (101, NEW))],
    "a decided command executed elsewhere in the order": [fetched((100, WAITING))],
    "a decided command left out": [fetched((WAITING_TS + 1, NEW))],
    "a decision of the same packet left out": [Commit(OTHER, 100), fetched((101, NEW))],
}


@pytest.mark.parametrize("name", CONTRADICTIONS)
def test_a_contradiction_is_found(name, node):
    assert node.chain.contradiction(packet(*CONTRADICTIONS[name]))


@pytest.mark.parametrize(
    "message",
    [
        Commit(EXECUTED, 1),
        Commit(WAITING, WAITING_TS),
        Accept(WAITING, b"", (2, 3), 1, 3),
        RecoverAck(NEW, 1, False, 0, 0, 4),
        Fetched(1, ((1, 1, EXECUTED, b""),), 1),
        fetched((100, NEW), (WAITING_TS, WAITING)),
        Fetched(4, ((1, 100, NEW, b""), (2, 1, EXECUTED, b"")), 1),
    ],
)
def test_late_repeated_and_new_messages_contradict_nothing(message, node):
    assert not node.chain.contradiction(packet(message))


def test_the_replica_ignores_the_process_that_contradicted_it(node, caplog):
    replica = ConsensusReplica(node.chain, node.state, node="a", backlog=ImageBacklog({}, []))
    replica.monotonic_ms = lambda: 1_000
    context = SimpleNamespace(sender=at_node("b", addresses.REPLICA), reply=None)

    def is_heard(id_, incarnation):
        list(replica.packet(packet(Commit(id_, 600), incarnation=incarnation), context))
        return bool(node.chain.contradiction(packet(Commit(id_, 601))))

    def ignored(asked):
        (reply,) = replica.report(asked, context)
        return reply.value.ignored, reply.value.ignored_total

    assert not list(replica.packet(packet(Commit(WAITING, WAITING_TS + 1)), context))
    assert "node b contradicts" in caplog.text
    assert not is_heard(NEW, incarnation=1)
    assert (ignored(Report()), ignored(Report(limit=0))) == ((("b",), 1), ((), 1))
    assert is_heard(NEW, incarnation=2)
    assert ignored(Report()) == ((), 0)


class CheckingCluster(Cluster):
    """Drops the packets that contradict their receiver, as the replica does."""

    dropped = 0

    def step(self, name, event):
        if isinstance(event, Receive) and self[name].chain.contradiction(event.packet):
            self.dropped += 1
        else:
            super().step(name, event)

    def work_among(self, *names):
        self.cut = {(x, y) for x in "abc" for y in "abc" if not {x, y} <= set(names)}
        self.believe(*names)
        for name in names * 3:
            self.submit(name, put(name))
            self.settle(100)


def test_a_voter_survives_one_that_was_rolled_back_and_has_voted_with_the_third():
    cluster = CheckingCluster(epoch_of("a", "b", "c", quorum_size=2))
    old_log = list(cluster["b"].log)
    cluster.work_among("a", "b")
    cluster.work_among("a", "b")
    cluster["b"].log = old_log
    cluster.restart("b")
    cluster.work_among("b", "c")
    cluster.work_among("a", "b", "c")
    assert cluster.dropped
