"""The codec agrees with Kafka's schemas, and no input makes it or the unpacking run wild."""

from __future__ import annotations

import random
import struct

import pytest
from kafka.protocol import admin, consumer, metadata, producer, sasl

from actors import limits
from actors.core.topic import batch
from actors.core.topic.batch import Record
from actors.errors import InvalidInput, TooLarge
from jobd.node.kafka.batches import storable
from jobd.node.kafka.table import APIS
from jobd.node.kafka.wire.cluster import (
    DescribeClusterRequest,
    DescribeClusterResponse,
    MetadataRequest,
)
from jobd.node.kafka.wire.codec import Flexible, Reader, encode
from tests.integration.kafka.broker import response_to
from tests.integration.security.fuzz_kafka import CODECS, fuzz, packed, sample


def theirs(name):
    modules = (admin, consumer, metadata, producer, sasl)
    return next(getattr(module, name) for module in modules if hasattr(module, name))


def layout(fields, version):
    """Return the types of a message of kafka-python, as its schema declares them."""
    return [
        layout(field["fields"], version) if "fields" in field else field["type"]
        for field in fields
        if version in versions(field["versions"])
    ]


def versions(text):
    first, _, last = text.replace("+", "-99").partition("-")
    return range(int(first), int(last or first) + 1)


def read_through(reader, kinds):
    """Read a message by Kafka's own schema."""
    numbers = {"bool": "b", "int8": "b", "int16": "h", "int32": "i", "int64": "q"}
    numbers["bitfield"] = "i"  # kafka-python's own name for some int32
    for kind in kinds:
        if isinstance(kind, list) or kind.startswith("[]"):
            item = kind if isinstance(kind, list) else [kind[2:]]
            reader.array(lambda each, item=item: read_through(each, item), nullable=True)
        elif kind in numbers:
            reader.number(struct.Struct(f">{numbers[kind]}"))
        elif kind == "string":
            reader.text(nullable=True)
        else:
            reader.data(nullable=True)


@pytest.mark.parametrize("key", APIS)
def test_every_version_has_the_layout_of_kafkas_schema(key):
    api, rng = APIS[key], random.Random(key)
    name = api.request.__name__.removesuffix("Request")
    for ours, suffix in ((api.request, "Request"), (response_to(api.request), "Response")):
        schema = theirs(name + suffix)
        assert key == schema.API_KEY
        for version in range(api.versions.first, api.versions.last + 1):
            assert schema.flexible_version_q(version) == issubclass(ours, Flexible)
            data = encode(sample(ours, rng), version)
            assert encode(Reader(data).message(ours, version), version) == data
            if issubclass(ours, Flexible):  # the first byte ends the header
                decoded = schema.decode(data[1:], version=version)
                decoded._header = None  # kafka-python leaves it unset
                assert decoded.encode(version=version) == data[1:]
                continue
            reader = Reader(data + b"\0\3end")
            read_through(reader, layout(schema.json["fields"], version))
            assert reader.text(nullable=False) == "end", (ours, version)


def test_a_flexible_message_can_have_long_strings_and_unknown_tags():
    data = encode(DescribeClusterResponse(cluster_id="c" * 200), 0)
    assert theirs("DescribeClusterResponse").decode(data[1:], version=0).cluster_id == "c" * 200
    tags = b"\1\7\x80\1" + bytes(128)
    assert Reader(tags + b"\0\2" + tags).message(DescribeClusterRequest, 1).type == 2
    with pytest.raises(TooLarge, match="KAFKA_REQUEST_ITEMS"):
        Reader(b"\xff\xff\x7f").message(DescribeClusterRequest, 1)


def test_lengths_and_items_are_bounded_before_they_are_read():
    with pytest.raises(InvalidInput, match="impossible"):
        Reader(b"\x7f\xff\xff\xff").message(MetadataRequest, 1)
    many = encode(MetadataRequest(topics=[""] * (limits.KAFKA_REQUEST_ITEMS + 1)), 1)
    with pytest.raises(TooLarge, match="KAFKA_REQUEST_ITEMS"):
        Reader(many).message(MetadataRequest, 1)


@pytest.mark.parametrize("codec", CODECS)
def test_a_batch_keeps_its_records_and_gets_its_latest_timestamp(codec):
    records = [Record(n, 1_005 - n, b"k", b"v" * 100, (("h", None),)) for n in range(3)]
    (kept,) = storable(packed(records, codec, max_timestamp_ms=-1), None, 0)
    assert (batch.decode(kept), batch.header(kept).max_timestamp_ms) == (records, 1_005)


@pytest.mark.parametrize("codec", [codec for codec in CODECS if codec != "none"])
def test_a_small_batch_that_unpacks_to_too_much_is_rejected(codec):
    sent = packed([Record(0, 0, None, bytes(2**19))] * 10, codec)
    with pytest.raises(TooLarge, match="TOPIC_UNPACKED_BYTES"):
        storable(sent, None, 0)


@pytest.mark.slow
def test_damaged_input_is_accepted_or_rejected():
    outcomes = fuzz(seed=1, executions=4_000)
    assert len(outcomes) == 4 and min(outcomes.values()) > 20, outcomes
