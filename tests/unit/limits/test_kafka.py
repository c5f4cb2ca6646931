"""The listener for Kafka clients, on a node in memory."""

from __future__ import annotations

import asyncio
import threading
from collections import Counter
from collections.abc import Callable, Iterator

import pytest

from actors.core.store.txn import Txn
from actors.core.topic import batch, members
from actors.core.topic.requests import Produce
from actors.errors import Unavailable
from actors.model import keys
from jobd.api.gateway.topics import Topics
from jobd.api.routing.principal import Principal
from jobd.node.kafka import produce
from jobd.node.kafka.wire import admin, cluster, codec, groups, records
from jobd.node.kafka.wire.codes import Code
from tests.integration.kafka.batches import TINY, numbered
from tests.integration.kafka.broker import Wire, batch_of, produce_request
from tests.integration.kafka.member import Member
from tests.integration.node_process import until
from tests.unit.limits.lowering import lowered
from tests.unit.limits.reaching import states
from tests.unit.memory.kafka import listener_of

METADATA = cluster.MetadataRequest(topics=[])


@pytest.fixture
def connect(node, tmp_path) -> Iterator[Callable[[], Wire]]:
    with listener_of(node, tmp_path) as listener:
        yield listener.connect


def is_served(wire: Wire, request=METADATA) -> bool:
    try:
        wire.send(request)
        return wire.frame() is not None
    except ConnectionError:
        return False


@pytest.mark.limits(KAFKA_CONNECTIONS=1)
def test_connections(connect, caplog) -> None:
    first = connect()
    assert is_served(first)
    assert not is_served(connect())
    until(lambda: "1 clients are connected (KAFKA_CONNECTIONS)" in caplog.text)
    first.socket.close()
    until(lambda: is_served(connect()))


@pytest.mark.limits(KAFKA_REQUEST_BYTES=1000)
def test_the_size_of_a_request(connect, caplog) -> None:
    assert not is_served(connect(), produce_request("t", batch_of(bytes(1000))))
    until(lambda: "max.request.size" in caplog.text)
    assert states("KAFKA_REQUEST_BYTES", caplog.text)
    assert connect().produce("t", batch_of(bytes(800))).error == Code.NONE


@pytest.mark.limits("KAFKA_IDLE_S")
def test_an_idle_connection(connect) -> None:
    wire = connect()
    with lowered(KAFKA_IDLE_S=0.05):
        assert not is_served(wire) or wire.frame() is None
    assert is_served(connect())


@pytest.mark.limits(KAFKA_OFFSET_METADATA_BYTES=2)
def test_the_metadata_of_an_offset(connect) -> None:
    def commit(metadata: str) -> Code:
        offsets = [groups.CommitPartition(partition=0, offset=0, metadata=metadata)]
        topics = [groups.CommitTopic(name="t", partitions=offsets)]
        request = groups.OffsetCommitRequest(group="g", member="", generation=-1, topics=topics)
        return connect().call(request).topics[0].partitions[0].error

    assert (commit("abc"), commit("ab")) == (Code.OFFSET_METADATA_TOO_LARGE, Code.NONE)


@pytest.mark.limits(KAFKA_SUBSCRIBED_TOPICS=1)
def test_the_topics_of_a_member(connect, caplog) -> None:
    with pytest.raises(AssertionError):
        Member(connect(), "g", ["t", "u"]).join()
    assert "at most 1 topics (KAFKA_SUBSCRIBED_TOPICS)" in caplog.text
    assert Member(connect(), "g", ["t"]).join() == {"t": [0]}


def test_waiting_for_room_for_a_topic_leaves_no_audit_records(node, connect, monkeypatch) -> None:
    wire, noted = connect(), []
    monkeypatch.setattr(node.node.gateway.audit, "note", noted.append)
    with lowered(PARTITIONS=1):
        (topic,) = wire.call(cluster.MetadataRequest(topics=["u"])).topics
    assert (topic.error, noted) == (Code.UNKNOWN_TOPIC_OR_PARTITION, [])
    wire.call(cluster.MetadataRequest(topics=["u"]))
    assert [each.subject for each in noted] == ["/streams/u"]


def test_validating_a_new_topic_counts_the_clusters_partitions(connect) -> None:
    new = admin.NewTopic(name="u", partitions=1, replicas=1, placements=[], settings=[])
    request = admin.CreateTopicsRequest(topics=[new], timeout_ms=0, validate_only=True)
    with lowered(PARTITIONS=1):
        assert connect().call(request).topics[0].error == Code.POLICY_VIOLATION


def producing(sent: bytes, times: int) -> records.ProduceRequest:
    request = produce_request("t", sent)
    request.topics[0].partitions.extend(request.topics[0].partitions * (times - 1))
    return request


NAMES = [f"t{number}" for number in range(200)]
LONG_REQUESTS = [
    producing(b"", len(NAMES)),
    cluster.MetadataRequest(topics=NAMES, may_create=False),
    admin.DeleteTopicsRequest(names=NAMES, timeout_ms=0),
    admin.DescribeConfigsRequest(resources=[admin.Resource(type=2, name="t", keys=None)] * 200),
    groups.OffsetCommitRequest(
        group="g",
        member="",
        generation=-1,
        topics=[groups.CommitTopic(name=name, partitions=[]) for name in NAMES],
    ),
]


def test_a_request_with_many_items_lets_other_work_go_on(connect, monkeypatch) -> None:
    def counted(*arguments, may=Principal.may) -> bool:
        if not turns[-1]:
            asyncio.get_running_loop().call_soon(turns.append, 0)
        turns[-1] += 1
        return may(*arguments)

    wire, turns = connect(), [0]
    monkeypatch.setattr(Principal, "may", counted)
    for request in LONG_REQUESTS:
        before = sum(turns)
        assert is_served(wire, request)
        assert max(turns) < 100 < sum(turns) - before, type(request)


@pytest.mark.slow
def test_long_messages_are_decoded_and_encoded_beside_the_loop(node, connect, monkeypatch) -> None:
    def counted(real):
        return lambda *arguments: lengths.update([threading.get_ident()]) or real(*arguments)

    wire, lengths = connect(), Counter[int]()
    monkeypatch.setattr(codec.Reader, "_length", counted(codec.Reader._length))
    monkeypatch.setattr(codec._Writer, "length", counted(codec._Writer.length))
    resources = [admin.Resource(type=2, name="t", keys=None)] * 1_200
    assert len(wire.call(admin.DescribeConfigsRequest(resources=resources)).resources) == 1_200
    assert 0 < lengths[node.do(threading.get_ident)] < 1_200


def test_a_batch_whose_parts_are_separated_reports_no_offset(connect, monkeypatch) -> None:
    async def after_a_rival(self, request, append=Topics.append):
        async with in_turn:
            await append(self, Produce(request.partition, batch_of(b"rival")))
            return await append(self, request)

    in_turn = asyncio.Lock()
    monkeypatch.setattr(Topics, "append", after_a_rival)
    with lowered(TOPIC_BATCH_RECORDS=1):
        produced = connect().produce("t", batch_of(bytes(50_000), bytes(50_000)))
    assert (produced.error, produced.base) == (Code.NONE, -1)


def test_a_retry_completes_a_batch_that_was_stored_in_part(connect, monkeypatch) -> None:
    async def losing_the_second(self, request, append=Topics.append):
        if request.producer.sequence == 1:
            raise Unavailable("the owner has gone")
        return await append(self, request)

    def stored() -> list[bytes | None]:
        return [each.value for each in batch.decode(connect().fetch("t", 0).batches)]

    values = [letter * 50_000 for letter in (b"a", b"b", b"c")]
    sent = batch_of(*values, producer=7, sequence=0)
    with lowered(TOPIC_BATCH_RECORDS=1):
        with monkeypatch.context() as patch:
            patch.setattr(Topics, "append", losing_the_second)
            assert connect().produce("t", sent).error == Code.NOT_LEADER_OR_FOLLOWER
        assert stored() == values[:1]
        assert connect().produce("t", sent).base == 0
    assert stored() == values


def test_an_epoch_can_begin_through_a_node_that_reports_no_epochs(connect, monkeypatch) -> None:
    def append(epoch: int, sequence: int) -> int:
        return connect().produce("t", numbered([TINY], sequence, epoch)).base

    assert append(0, 0) == 0
    with monkeypatch.context() as patch:  # as version 0.2.0 sends it
        real = Topics.append
        patch.setattr(Topics, "append", lambda self, r: real(self, Produce(r.partition, r.batch)))
        assert append(1, 0) == 1
    assert append(1, 1) == 2


def test_a_request_with_many_batches_ends_with_its_token(node, connect, monkeypatch) -> None:
    def revoking(*arguments, storable=produce.storable) -> bytes:
        checked.append(arguments)
        node.node.commit(Txn((), ((token, None),)))
        return storable(*arguments)

    token, checked = keys.token(node.call("GET", "/sessions/self")["token_id"]), []
    monkeypatch.setattr(produce, "storable", revoking)
    assert not is_served(connect(), producing(batch_of(b"1"), 5))
    assert len(checked) == 1


@pytest.mark.slow
def test_a_change_in_many_topics_takes_several_turns(node, connect, monkeypatch) -> None:
    wire, names, in_turn, counts, put = connect(), [f"t{n}" for n in range(20)], [], [], members.put

    def counted(*args):
        in_turn.append(asyncio.get_running_loop().call_soon(in_turn.clear))
        counts.append(len(in_turn))
        return put(*args)

    for name in names:
        node.call("PUT", f"/streams/{name}", {"partitions": 1})
    reader = Member(wire, "g", names)
    monkeypatch.setattr(members, "put", counted)
    assert len(reader.join()) == 20
    reader.leave()
    assert max(counts) <= 16
