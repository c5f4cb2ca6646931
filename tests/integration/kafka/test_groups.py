"""Kafka's group protocol, step by step: handovers, fencing, resets and several topics."""

from __future__ import annotations

import time
from contextlib import ExitStack
from urllib.parse import quote

import pytest

from jobd.client import Client, Consumer
from jobd.node.kafka.wire import groups
from jobd.node.kafka.wire.codec import encode
from jobd.node.kafka.wire.codes import Code
from jobd.node.kafka.wire.records import TopicPartitions
from tests.integration.client.conftest import cluster_of
from tests.integration.consumers.stream_triggers import produce
from tests.integration.kafka.member import Member
from tests.integration.node_process import until


@pytest.fixture
def member(broker, topic):
    with ExitStack() as stack:
        yield lambda *topics, **more: Member(
            stack.enter_context(broker.connect()), topic, [topic, *topics], **more
        )


def offsets(broker, topic):
    return [each["offset"] for each in broker.group(topic, topic)["partitions"]]


def settled(*members):
    """Let members join until none is asked to, and return the partitions of each."""
    for _ in range(10):
        asked = [each for each in members if each.heartbeat()]
        if not asked:
            return [each.reads for each in members]
        for each in asked:
            each.join()
    raise AssertionError("the group keeps rebalancing")


@pytest.mark.parametrize("cooperative", [False, True])
def test_a_partition_moves_only_after_its_reader_has_let_go(broker, topic, member, cooperative):
    old, new = member(), member()
    assert old.join() == {topic: [0, 1]}
    broker.put(topic, 1, "a", "b")
    assert new.join() == {}
    assert (old.heartbeat(), new.heartbeat()) == (Code.REBALANCE_IN_PROGRESS, Code.NONE)
    if cooperative:
        assert old.join(cooperative=True) == {topic: [0]}
        assert new.join() == {}
    assert old.commit(topic, 1, 1) == Code.NONE
    assert old.join(cooperative=cooperative) == {topic: [0]}
    assert new.heartbeat() == Code.REBALANCE_IN_PROGRESS
    assert new.join() == {topic: [1]}
    assert (old.heartbeat(), new.heartbeat(), offsets(broker, topic)) == (0, 0, [0, 1])


def test_a_cooperative_member_cannot_undo_a_reset(broker, topic, member):
    reader = member()
    reader.join()
    broker.put(topic, 0, "a", "b")
    reader.commit(topic, 0, 1)
    broker.node.call("PUT", f"/streams/{topic}/groups/{topic}", {"start_from": {"0": 0}})
    assert reader.commit(topic, 0, 2) == reader.heartbeat() == Code.REBALANCE_IN_PROGRESS
    assert reader.join(cooperative=True) == {topic: [1]}
    assert reader.commit(topic, 0, 2) == reader.heartbeat() == Code.REBALANCE_IN_PROGRESS
    assert reader.join(cooperative=True) == {topic: [0, 1]}
    assert offsets(broker, topic) == [0, 0]


def test_a_member_learns_of_topics_that_come_and_go(broker, topic, member):
    reader = member("later")
    assert (reader.join(), reader.heartbeat()) == ({topic: [0, 1]}, Code.NONE)
    broker.node.call("PUT", "/streams/later", {})
    assert reader.heartbeat() == Code.REBALANCE_IN_PROGRESS
    assert (reader.join(), reader.heartbeat()) == ({topic: [0, 1], "later": [0]}, Code.NONE)
    broker.node.call("DELETE", "/streams/later")
    assert reader.heartbeat() == Code.REBALANCE_IN_PROGRESS


def test_only_the_current_member_commits_while_a_group_is_in_use(broker, topic, member):
    before, after, outsider = member(instance="pod-0"), member(instance="pod-0"), member()
    assert before.join() == after.join() == {topic: [0, 1]}
    broker.put(topic, 0, "a")
    assert before.commit(topic, 0, 1) == Code.ILLEGAL_GENERATION
    assert outsider.commit(topic, 0, 1) == Code.UNKNOWN_MEMBER_ID
    assert offsets(broker, topic) == [0, 0]


def test_jobds_own_consumers_share_the_group(broker, topic, member):
    reader = member()
    reader.join()
    path = f"/streams/{topic}/groups/{topic}/members/native"
    joined = broker.node.call("PUT", path, {"timeout_ms": 300_000})
    assert (joined["partitions"], reader.join()) == ([], {topic: [0]})
    told = broker.node.call("POST", f"{path}/heartbeat", {"generation": joined["generation"]})
    assert [each["partition"] for each in told["partitions"]] == [1]


def test_a_subscription_needs_only_the_fields_of_version_0(broker, topic):
    def join(data):
        request = groups.JoinGroupRequest(
            group=topic,
            member="",
            session_timeout_ms=600_000,
            protocol_type="consumer",
            protocols=[groups.GroupProtocol(name="range", subscription=data)],
        )
        with broker.connect() as wire:
            return wire.call(request, 1).error

    assert join(encode(groups.Subscription(version=1, topics=[topic]), 0)) == Code.NONE
    assert join(b"{}") == Code.INVALID_REQUEST
    until(lambda: "its subscription is unreadable" in broker.node.log())


def test_a_member_commits_for_any_partition(broker, topic, member):
    first, second, other = member(), member(), broker.new_topic()
    assert settled(first, second) == [{topic: [0]}, {topic: [1]}]
    broker.put(topic, 1, "a", "b")
    assert first.commit(topic, 1, 1) == first.commit(other, 0, 0) == Code.NONE
    assert first.committed() == {(topic, 1): 1, (other, 0): 0}
    second.leave()
    assert first.commit(topic, 1, 2) == Code.NONE, "it hasn't yet heard that it owns the partition"
    assert second.commit(other, 0, 0) == Code.UNKNOWN_MEMBER_ID


def test_a_commit_may_lie_outside_the_partition(broker, topic, member):
    tool = member()
    broker.put(topic, 0, "a")
    assert (tool.commit(topic, 0, 2**63 - 1), tool.committed()) == (0, {(topic, 0): 2**63 - 1})
    assert broker.group(topic, topic)["lag_records"] == 0
    assert (tool.commit(topic, 0, -1), tool.committed()) == (0, {})


def test_a_reset_fences_a_partition_that_is_being_handed_over(broker, topic, member):
    old, new = member(), member()
    old.join()
    new.join()
    broker.put(topic, 1, "a")
    broker.node.call("PUT", f"/streams/{topic}/groups/{topic}", {"start_from": {"1": 0}})
    old.join(cooperative=True)
    assert old.commit(topic, 1, 1) == old.heartbeat() == Code.REBALANCE_IN_PROGRESS


def test_a_member_that_does_not_join_again_in_time_loses_all_its_topics(broker, topic, member):
    other = broker.new_topic()
    hung, new = member(other, rejoin_ms=50), member()
    hung.join()
    new.join()
    assert hung.heartbeat() == Code.REBALANCE_IN_PROGRESS
    until(lambda: hung.heartbeat() == Code.UNKNOWN_MEMBER_ID)
    assert new.join() == {topic: [0, 1]}
    assert not broker.group(other, topic)["members"]


def test_the_longest_rebalance_timeout_of_a_group_applies(member):
    patient, hasty = member(rejoin_ms=300_000), member(rejoin_ms=1)
    patient.join()
    hasty.join()
    patient.join()
    assert {hasty.heartbeat() for _ in range(50)} == {Code.REBALANCE_IN_PROGRESS}


@pytest.mark.parametrize("strategy", ["roundrobin", "cooperative-sticky"])
def test_partitions_are_balanced_over_all_topics(broker, member, strategy):
    topics = [broker.new_topic() for _ in range(6)]
    readers = [member(strategy=strategy) for _ in range(3)]
    for count, reader in enumerate(readers, 1):
        reader.topics = topics
        before = settled(*readers[:count])
        assert [len(each) for each in before] == [6 // count] * count
    readers.pop().leave()
    for had, has in zip(before, settled(*readers), strict=False):
        assert len(has) == 3 and had.keys() < has.keys()


def test_range_keeps_equal_partitions_together(broker, member):
    a, b = broker.new_topic(partitions=4), broker.new_topic(partitions=4)
    readers = [member(strategy="range") for _ in range(3)]
    for reader, topics in zip(readers * 2, [[a], [a, b], [a, b], [a, b]], strict=False):
        reader.topics = topics
        reader.join()
    shares = sorted((each[a], each[b]) for each in settled(*readers))
    assert shares == [([0, 1], [0, 1]), ([2], [2]), ([3], [3])]


def test_a_commit_counts_as_a_heartbeat(topic, member):
    reader = member(lease_ms=4_000)
    reader.join()
    for _ in range(25):
        time.sleep(0.2)
        assert reader.commit(topic, 0, 0) == Code.NONE


def test_a_member_that_is_alone_leads_and_keeps_its_user_data(topic, member):
    first, second = member(), member()
    everything = [TopicPartitions(name=topic, partitions=[1, 0])]
    own = groups.Assignment(topics=everything, user_data=b"tables")
    first.join()
    assert first.leads and first.sync(own) == own
    second.join()
    assert not second.leads and first.sync(own).topics[0].partitions == [0]


def test_a_member_without_topics_joins_again_only_once_a_topic_exists(broker, wire):
    reader = Member(wire, "early", ["awaited"], lease_ms=30 * 60_000)
    assert (reader.join(), reader.heartbeat()) == ({}, Code.NONE)
    broker.node.call("PUT", "/streams/awaited", {})
    assert Member(wire, "another", ["never"]).join() == {}
    assert reader.heartbeat() == Code.REBALANCE_IN_PROGRESS
    assert reader.join() == {"awaited": [0]}
    reader.topics = ["awaited-too"]
    assert (reader.join(), reader.heartbeat()) == ({}, Code.NONE)
    broker.node.call("PUT", "/streams/awaited-too", {})
    assert reader.heartbeat() == Code.REBALANCE_IN_PROGRESS


@pytest.mark.parametrize("has_another", [False, True])
def test_a_group_that_waited_for_a_topic_starts_at_its_first_record(
    broker, wire, topic, has_another
):
    late = f"{topic}.late"
    reader = Member(wire, topic, [late, topic] if has_another else [late])
    reader.join()
    produce(broker.node, late, "first")
    reader.join()
    assert reader.committed() == {(late, 0): 0}  # so `auto.offset.reset` can't skip the record
    latecomer = Member(wire, late, [late])
    latecomer.join()
    assert latecomer.committed() == {}


def test_the_log_explains_why_a_client_cannot_join(broker, topic, wire):
    missing = [f"{n:0200}" for n in range(200)]
    Member(wire, topic, [topic, *missing]).join()
    Member(wire, topic, [topic, *missing]).join(error=Code.GROUP_MAX_SIZE_REACHED)
    Member(wire, "a/b", [topic]).join(error=Code.INVALID_GROUP_ID)
    until(lambda: "missing topics" in broker.node.log() and "'a/b'" in broker.node.log())


def test_a_group_name_may_have_punctuation(broker, topic, wire):
    name = "shop:eu,v=1+2@host"
    assert Member(wire, name, [topic]).join() == {topic: [0, 1]}
    with (
        Client(cluster_of(broker.node), token=broker.node.token) as client,
        Consumer(client, topic, name),
    ):
        assert broker.group(topic, quote(name))["member_count"] == 2


def test_every_partition_may_have_as_much_metadata_as_in_kafka(broker, wire):
    topic, group, note = broker.new_topic(partitions=256), "g" * 200, "x" * 4096
    offsets = [groups.CommitPartition(partition=n, offset=0, metadata=note) for n in range(256)]
    topics = [groups.CommitTopic(name=topic, partitions=offsets)]
    wire.call(groups.OffsetCommitRequest(group=group, member="", generation=-1, topics=topics))
    (found,) = wire.call(groups.OffsetFetchRequest(group=group, topics=None)).topics
    assert [each.metadata for each in found.partitions] == [note] * 256


def test_jobds_consumer_warns_of_a_commit_beyond_the_end(
    broker, topic, member, caplog, monkeypatch
):
    monkeypatch.setattr("jobd.client.membership._FETCH_WAIT_S", 1)
    member().commit(topic, 0, 100)
    with (
        Client(cluster_of(broker.node), token=broker.node.token) as client,
        Consumer(client, topic, topic),
    ):
        until(lambda: f"{topic}/0 ends at offset 0" in caplog.text, 20)
        assert "[group_beyond_end]" in caplog.text
