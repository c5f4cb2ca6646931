"""Topics as Kafka clients create, describe and change them."""

from __future__ import annotations

import time

import pytest

from jobd.node.kafka.wire import admin, cluster, records
from jobd.node.kafka.wire.codes import Code
from tests.integration.kafka.broker import batch_of, listening


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with listening(tmp_path_factory.mktemp("node") / "data", auto_create_partitions="3") as started:
        yield started
        assert "Traceback" not in started.node.log()


def test_a_topic_is_created_on_first_use_if_the_client_wants_that_and_may_write(broker):
    request = cluster.MetadataRequest(topics=["first-use"])
    with broker.connect(broker.new_token("read")["token"]) as reader:
        assert reader.call(request).topics[0].error == Code.UNKNOWN_TOPIC_OR_PARTITION
    with broker.connect() as one, broker.connect() as other:
        only_asking = cluster.MetadataRequest(topics=["first-use"], may_create=False)
        assert one.call(only_asking).topics[0].error == Code.UNKNOWN_TOPIC_OR_PARTITION
        one.send(request)
        responses = [other.call(request), one.receive(cluster.MetadataRequest)]
    assert [len(each.topics[0].partitions) for each in responses] == [3, 3]


def test_a_consumer_that_starts_at_the_end_of_a_new_topic_misses_no_later_record(broker):
    latest = [records.ListOffsetsPartition(partition=0, timestamp_ms=-1)]
    with broker.connect() as consumer, broker.connect() as producer:
        for lead_ms in range(2, 20):  # the producer must not overtake a lookup that is retried
            name = f"lead-{lead_ms}"
            consumer.call(cluster.MetadataRequest(topics=[name]))
            topics = [records.ListOffsetsTopic(name=name, partitions=latest)]
            consumer.send(records.ListOffsetsRequest(replica=-1, topics=topics))
            time.sleep(lead_ms / 1000)
            assert producer.produce(name, batch_of(b"first")).error == Code.NONE
            assert consumer.receive(records.ListOffsetsRequest).topics[0].partitions[0].offset == 0


def settings(text):
    pairs = [each.split("=") for each in text.split()]
    return [admin.Setting(name=name, value=value) for name, value in pairs]


def create(wire, name, text, times=1):
    new = admin.NewTopic(
        name=name, partitions=-1, replicas=-1, placements=[], settings=settings(text)
    )
    (result,) = wire.call(admin.CreateTopicsRequest(topics=[new] * times, timeout_ms=0)).topics
    return result


def kept(broker, name):
    topic = broker.node.call("GET", f"/streams/{name}")
    return topic["compact"], topic["retention_ms"], topic["retention_bytes"]


def test_settings_that_describe_jobd_or_tune_files_are_accepted(broker, wire):
    everyday = (
        "min.insync.replicas=2 max.message.bytes=1048576 compression.type=producer "
        "message.timestamp.type=CreateTime delete.retention.ms=86400000 segment.bytes=104857600 "
        "retention.ms=9223372036854775807"
    )
    assert create(wire, "everyday", everyday, times=2).error == Code.INVALID_REQUEST
    assert create(wire, "everyday", everyday).error == Code.NONE
    assert kept(broker, "everyday") == (False, None, None)
    assert broker.node.call("GET", "/streams/everyday")["partition_count"] == 3


@pytest.mark.parametrize(
    ("setting", "remedy"),
    [
        ("min.insync.replicas=3", "from 1 to 2"),
        ("message.timestamp.type=LogAppendTime", "use CreateTime"),
        ("min.compaction.lag.ms=1000", "use 0"),
        ("retention.ms=1d", "a number"),
        ("cleanup.policy=", "compact, delete or both"),
    ],
)
def test_a_setting_that_jobd_would_not_honor_is_rejected(wire, setting, remedy):
    failed = create(wire, "rejected", setting)
    assert (failed.error, remedy in failed.message) == (Code.INVALID_CONFIG, True)


def test_settings_are_replaced_or_changed_one_by_one(broker, wire, topic):
    def replace(name, text, **options):
        resources = [admin.ResourceSettings(type=2, name=name, settings=settings(text))]
        return (
            wire.call(admin.AlterConfigsRequest(resources=resources, **options)).resources[0].error
        )

    def change(name, operation, value):
        changes = [admin.SettingChange(name=name, operation=operation, value=value)]
        resources = [admin.ResourceChanges(type=2, name=topic, settings=changes)]
        wire.call(admin.IncrementalAlterConfigsRequest(resources=resources))
        return kept(broker, topic)

    assert replace("missing", "") == Code.UNKNOWN_TOPIC_OR_PARTITION
    assert replace(topic, "retention.ms=0") == replace(topic, "", validate_only=True) == Code.NONE
    assert change("retention.bytes", 0, "5000") == (False, 1, 5_000)
    assert change("cleanup.policy", 2, "compact") == (True, 1, 5_000)
    assert change("retention.bytes", 1, None) == (True, 1, None)
    assert change("cleanup.policy", 3, "delete") == (True, None, None)
    replace(topic, "retention.ms=9")
    assert kept(broker, topic) == (False, 9, None)
    with broker.connect(broker.new_token("read")["token"]) as wire:
        assert replace(topic, "") == Code.TOPIC_AUTHORIZATION_FAILED


@pytest.mark.parametrize("own", [{"retention": "30d"}, {"compact": True}])
def test_leaving_a_setting_out_never_shortens_the_retention(broker, wire, own):
    topic = broker.new_topic(**own)
    before = kept(broker, topic)
    resources = [admin.ResourceSettings(type=2, name=topic, settings=settings("segment.ms=1000"))]
    (failed,) = wire.call(admin.AlterConfigsRequest(resources=resources)).resources
    assert (kept(broker, topic), failed.error) == (before, Code.INVALID_CONFIG)
    assert "retention.ms" in failed.message


def test_the_cluster_is_described(broker, clients, wire):
    described = wire.call(cluster.DescribeClusterRequest())
    assert [(b.id, b.port) for b in described.brokers] == [(described.controller, broker.port)]
    assert clients.admin().describe_cluster()["cluster_id"] == described.cluster_id
