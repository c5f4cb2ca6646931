"""kafka-python produces, consumes and administers with its default settings."""

from __future__ import annotations

import pytest
from kafka import TopicPartition, errors
from kafka.structs import OffsetAndMetadata

from actors.core.topic.batch import partition_of
from tests.integration.node_process import until


def read(consumer, count):
    found = []

    def has_all():
        for records in consumer.poll(timeout_ms=100).values():
            found.extend(records)
        return len(found) >= count

    until(has_all)
    return found


def test_jobd_reads_what_a_producer_sends(broker, clients, topic):
    producer = clients.producer()
    assert producer.config["enable_idempotence"]
    sent = producer.send(topic, b'{"n": 1}', b"k", [("trace", b"7")], timestamp_ms=1_000).get(60)
    assert (sent.partition, sent.offset) == (partition_of(b"k", 2), 0)
    (record,) = broker.stored(topic, sent.partition)
    assert (record["key"], record["data"], record["headers"]) == ("k", {"n": 1}, {"trace": "7"})


def test_a_group_shares_its_offsets_and_its_lag_with_jobd(broker, clients, topic):
    broker.put(topic, 0, 1, 2, 3)
    consumer = clients.consumer(topic, group_id="Billing", auto_offset_reset="earliest")
    assert [record.value for record in read(consumer, 3)] == [b"1", b"2", b"3"]
    assert broker.group(topic, "Billing")["member_count"] == 1
    consumer.close()
    broker.put(topic, 0, 4, 5)
    group = broker.group(topic, "Billing")
    assert (group["state"], group["lag_records"]) == ("empty", 2)

    moved = {"start_from": {"0": 1}}
    broker.node.call("PUT", f"/streams/{topic}/groups/Billing", moved)
    again = clients.consumer(topic, group_id="Billing")
    assert [record.offset for record in read(again, 4)] == [1, 2, 3, 4]


def test_a_consumer_without_a_membership_seeks_and_commits(broker, clients, topic):
    producer = clients.producer()
    for time_ms in (1_000, 2_000, 3_000):
        producer.send(topic, b"1", partition=0, timestamp_ms=time_ms)
    producer.flush()
    first = TopicPartition(topic, 0)
    consumer = clients.consumer(group_id="alone", enable_auto_commit=False)
    consumer.assign([first])
    assert (consumer.beginning_offsets([first]), consumer.end_offsets([first])) == (
        {first: 0},
        {first: 3},
    )
    assert consumer.offsets_for_times({first: 1_500})[first][:2] == (1, 2_000)
    assert consumer.offsets_for_times({first: 3_001}) == {first: None}
    assert consumer.committed(first) is None
    for offset in (3, 1):
        consumer.commit({first: OffsetAndMetadata(offset, "note", -1)})
        assert consumer.committed(first, metadata=True)[:2] == (offset, "note")


def test_an_admin_creates_describes_and_deletes_a_topic(broker, clients):
    admin = clients.admin()
    settings = {"cleanup.policy": "compact,delete", "retention.ms": "60000"}
    new = {"Made": {"num_partitions": 3, "replication_factor": 1, "configs": settings}}
    admin.create_topics(new, validate_only=True)
    assert "Made" not in admin.list_topics()
    admin.create_topics(new)
    made = broker.node.call("GET", "/streams/Made")
    assert (made["partition_count"], made["compact"], made["retention_ms"]) == (3, True, 60_000)
    assert len(admin.describe_topics(["Made"])[0]["partitions"]) == 3
    with pytest.raises(errors.TopicAlreadyExistsError):
        admin.create_topics(new)
    with pytest.raises(errors.InvalidConfigurationError, match=r"no setting .{1,2}segment\.hours"):
        admin.create_topics({"other": new["Made"] | {"configs": {"segment.hours": "1"}}})
    admin.delete_topics(["Made"])
    assert not {"Made", "other"} & set(admin.list_topics())


def test_an_admin_lists_describes_and_deletes_a_group(broker, clients, topic):
    broker.put(topic, 1, "x")
    consumer = clients.consumer(
        topic, group_id="seen", client_id="me", auto_offset_reset="earliest"
    )
    read(consumer, 1)
    admin = clients.admin()
    assert "seen" in [group["group_id"] for group in admin.list_groups()]
    group = admin.describe_groups(["seen"])["seen"]
    assert (group["group_state"], group["members"][0]["client_id"]) == ("Stable", "me")
    assert admin.delete_groups(["seen"]) == {"seen": "NonEmptyGroupError"}
    consumer.close()
    assert admin.list_group_offsets("seen")["seen"][TopicPartition(topic, 1)].offset == 1
    assert admin.delete_groups(["seen"]) == {"seen": "OK"}
    assert broker.node.call("GET", f"/streams/{topic}/groups")["items"] == []
