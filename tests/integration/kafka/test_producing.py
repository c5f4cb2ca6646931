"""The node accepts the batches that a Kafka broker accepts, and rejects those that it rejects."""

from __future__ import annotations

import random
import time

import pytest

from actors import limits
from actors.core.topic import batch
from jobd.node.kafka.wire import cluster, records
from jobd.node.kafka.wire.codes import Code
from tests.integration.consumers.stream_triggers import FAILS_ON_BAD, consume, processed
from tests.integration.kafka.batches import TINY, numbered
from tests.integration.kafka.broker import batch_of, produce_request
from tests.integration.security.fuzz_kafka import packed

OUT_OF_ORDER = Code.OUT_OF_ORDER_SEQUENCE_NUMBER


def stored(wire, topic):
    found = []
    while batches := wire.fetch(topic, len(found)).batches:
        found += batch.decode(batches)
    return [each._replace(offset=0) for each in found]


@pytest.mark.parametrize("claimed_ms", [1_000, 9_000])
def test_a_search_by_time_goes_by_the_records_whatever_the_header_says(wire, topic, claimed_ms):
    sent = packed([TINY._replace(timestamp_ms=2_000), TINY], "none", max_timestamp_ms=claimed_ms)
    assert wire.produce(topic, sent).error == Code.NONE
    for time_ms, offset in ((1_500, 0), (2_500, -1)):
        wanted = [records.ListOffsetsPartition(partition=0, timestamp_ms=time_ms)]
        topics = [records.ListOffsetsTopic(name=topic, partitions=wanted)]
        found = wire.call(records.ListOffsetsRequest(replica=-1, topics=topics))
        assert found.topics[0].partitions[0].offset == offset


def test_records_without_a_timestamp_get_the_nodes_time(wire, topic):
    wire.produce(topic, packed([TINY._replace(timestamp_ms=-1)], "none"))
    assert stored(wire, topic)[0].timestamp_ms / 1000 == pytest.approx(time.time(), abs=600)


def test_the_node_numbers_records_itself_and_clears_a_brokers_attributes(wire, topic):
    fields = batch.preamble(batch_of(b"1", b"1"))._replace(attributes=0b1000)
    wire.produce(topic, batch.assemble(fields, batch.unpacked(batch_of(b"1")) * 2))
    assert [each.offset for each in batch.decode(wire.fetch(topic, 0).batches)] == [0, 1]


@pytest.mark.parametrize(("sequence", "count"), [(0, 5), (2, 1), (3, 2), (0, 4)])
def test_a_batch_that_overlaps_earlier_batches_is_rejected(wire, topic, sequence, count):
    wire.produce(topic, numbered([TINY] * 3, 0))
    wire.produce(topic, numbered([TINY], 3))
    assert wire.produce(topic, numbered([TINY] * count, sequence)).error == OUT_OF_ORDER
    assert wire.produce(topic, numbered([TINY], 4)).base == 4


def test_sequence_numbers_wrap_around_and_are_never_negative(wire, topic):
    assert wire.produce(topic, numbered([TINY], -1)).error == Code.INVALID_RECORD
    assert [wire.produce(topic, numbered([TINY], n)).base for n in (2**31 - 1, 0, 1)] == [0, 1, 2]


def test_a_new_epoch_begins_at_zero_and_ends_the_earlier_epochs(wire, topic):
    wire.produce(topic, numbered([TINY], 0))
    assert wire.produce(topic, numbered([TINY], 1, epoch=2)).error == OUT_OF_ORDER
    assert wire.produce(topic, numbered([TINY], 0, epoch=2)).base == 1
    assert wire.produce(topic, numbered([TINY], 1)).error == Code.INVALID_PRODUCER_EPOCH


def test_a_compacted_topic_needs_a_key_in_every_record(broker, wire):
    topic, keyed = broker.new_topic(compact=True), TINY._replace(key=b"")
    failed = wire.produce(topic, packed([keyed, TINY], "lz4"))
    assert (failed.error, "key" in failed.message) == (Code.INVALID_RECORD, True)
    assert wire.produce(topic, packed([keyed], "lz4")).base == 0


@pytest.mark.parametrize(
    ("record", "count", "codec"),
    [
        (TINY, limits.TOPIC_BATCH_RECORDS + 1, "gzip"),
        (TINY._replace(headers=(("", None),) * 100), limits.TOPIC_BATCH_HEADERS // 99, "none"),
        (TINY._replace(value=random.Random(1).randbytes(100_000)), 15, "zstd"),
    ],
    ids=["records", "headers", "bytes as gzip"],
)
def test_a_batch_that_exceeds_the_logs_limits_is_stored_once(wire, topic, record, count, codec):
    sent = [record._replace(timestamp_ms=number) for number in range(count)]
    large = numbered(sent, 0, codec=codec)
    for each in (large, numbered([TINY], count), large):
        wire.send(produce_request(topic, each))
    bases = [wire.receive(records.ProduceRequest).topics[0].partitions[0].base for _ in range(3)]
    assert bases == [0, count, 0]
    assert stored(wire, topic) == [*sent, TINY]


def test_no_part_of_a_rejected_batch_is_stored(wire, topic):
    sent = packed([TINY, TINY._replace(value=bytes(2**20))], "zstd")
    assert wire.produce(topic, sent).error == Code.MESSAGE_TOO_LARGE
    assert stored(wire, topic) == []


def test_a_producer_creates_the_topic_that_a_trigger_waits_for(broker, wire, clients):
    consume(broker.node, "awaited", {"start_from": "latest"}, code=FAILS_ON_BAD)
    with broker.connect(broker.new_token("read")["token"]) as reader:
        for connection, name in ((reader, "awaited"), (wire, "typo")):
            (found,) = connection.call(cluster.MetadataRequest(topics=[name])).topics
            assert found.error == Code.UNKNOWN_TOPIC_OR_PARTITION
    clients.producer(max_block_ms=10_000).send("awaited", b"7").get(10)
    assert processed(broker.node, "awaited", 1) == [7]
