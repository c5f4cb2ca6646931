"""Single requests against a node: logins, bounds, sequence numbers and hostile input."""

from __future__ import annotations

import random
from contextlib import ExitStack, suppress

import pytest

from actors import limits
from actors.core.topic import batch
from jobd.node.kafka.table import APIS
from jobd.node.kafka.wire import cluster, records
from jobd.node.kafka.wire.codec import encode
from jobd.node.kafka.wire.codes import Code
from tests.integration.kafka.broker import Wire, batch_of, fetch_request, framed, produce_request
from tests.integration.node_process import until
from tests.integration.security.fuzz_kafka import damaged, sample

METADATA = cluster.MetadataRequest(topics=None)


def values(broker, topic):
    return [record["data"] for record in broker.stored(topic)]


def audited(broker, **wanted):
    found = broker.node.call("GET", "/audit?limit=200")["items"]
    return [each for each in found if wanted.items() <= each.items() and each["door"] == "kafka"]


@pytest.mark.parametrize(
    "sent",
    [
        framed(3, 1, encode(METADATA, 1)),
        (limits.KAFKA_LOGIN_BYTES + 1).to_bytes(4),
        framed(18, 0, b"") * (limits.KAFKA_LOGIN_REQUESTS + 1),
    ],
    ids=["another request", "a large request", "many requests"],
)
def test_a_client_that_has_not_logged_in_is_cut_short(broker, sent):
    with Wire(broker.port) as stranger:
        stranger.socket.settimeout(limits.KAFKA_LOGIN_S - 1)
        stranger.socket.sendall(sent)
        frames = list(iter(stranger.frame, None))
    assert len(frames) <= (limits.KAFKA_LOGIN_REQUESTS if framed(18, 0, b"") in sent else 0)


@pytest.mark.limits("KAFKA_STRANGERS")
def test_a_crowd_of_strangers_displaces_only_strangers(broker, wire):
    wire.call(METADATA)
    with ExitStack() as stack:
        crowd = [stack.enter_context(Wire(broker.port)) for _ in range(limits.KAFKA_STRANGERS + 1)]
        crowd[0].socket.settimeout(limits.KAFKA_LOGIN_S - 1)
        assert crowd[0].frame() is None
        assert crowd[-1].log_in(broker.token).error == Code.NONE
    assert wire.call(METADATA).brokers[0].port == broker.port


def test_a_wrong_password_is_explained_and_audited(broker):
    with Wire(broker.port) as stranger:
        failed = stranger.log_in("hunter2")
        assert (failed.error, stranger.frame()) == (Code.SASL_AUTHENTICATION_FAILED, None)
    assert "jobctl token create" in failed.message
    until(lambda: audited(broker, operation="login", decision="denied"))


def test_a_narrow_token_cannot_log_in(broker):
    made = broker.node.call("POST", "/tokens", {"name": "shop", "only": ["pipeline/embed"]})
    with Wire(broker.port) as shop:
        failed = shop.log_in(made["token"])
    assert (failed.error, "narrow" in failed.message) == (Code.SASL_AUTHENTICATION_FAILED, True)


def test_an_old_client_sends_its_credentials_bare(broker):
    with Wire(broker.port) as old:
        old.call(cluster.SaslHandshakeRequest(mechanism="PLAIN"), 0)
        credentials = f"\0me\0{broker.token}".encode()
        old.socket.sendall(len(credentials).to_bytes(4) + credentials)
        assert old.frame() == b""
        assert old.call(METADATA).brokers


def test_scopes_apply_and_a_revoked_token_ends_its_connection(broker, topic):
    reader, writer = broker.new_token("read"), broker.new_token("write")
    with broker.connect(reader["token"]) as reads, broker.connect(writer["token"]) as writes:
        assert reads.produce(topic, batch_of(b"1")).error == Code.TOPIC_AUTHORIZATION_FAILED
        assert writes.produce(topic, batch_of(b"2")).error == Code.NONE
        assert writes.fetch(topic, 0).error == Code.TOPIC_AUTHORIZATION_FAILED
        assert [each.value for each in batch.decode(reads.fetch(topic, 0).batches)] == [b"2"]
        reads.send(fetch_request(topic, {0: 1}, wait_ms=60_000))
        broker.node.call("DELETE", f"/tokens/{reader['id']}")
        writes.produce(topic, batch_of(b"3"))
        assert reads.frame() is None
    until(lambda: audited(broker, operation="produce_batch", outcome="ok", actor=writer["id"]))
    assert audited(broker, outcome="scope write", actor=reader["id"])


def test_a_repeat_is_stored_once_and_a_batch_cannot_overtake(broker, wire, topic):
    first, second, third = (batch_of(b"%d" % n, producer=5, sequence=n) for n in range(3))
    assert wire.produce(topic, first).base == 0
    with broker.connect() as other:
        assert other.produce(topic, third).error == Code.OUT_OF_ORDER_SEQUENCE_NUMBER
        assert [other.produce(topic, each).base for each in (first, second, third)] == [0, 1, 2]
    assert wire.produce(topic, second).base == 1
    assert values(broker, topic) == [0, 1, 2]


def test_pipelined_batches_keep_their_order(broker, wire, topic):
    for number in range(200):
        wire.send(produce_request(topic, batch_of(b"%d" % number), acks=number % 2))
    bases = [wire.receive(records.ProduceRequest).topics[0].partitions[0].base for _ in range(100)]
    assert (bases, values(broker, topic)) == ([*range(1, 200, 2)], [*range(200)])


def test_bad_batches_and_offsets_get_the_protocols_errors(broker, wire, topic):
    assert wire.produce("missing", batch_of(b"1")).error == Code.UNKNOWN_TOPIC_OR_PARTITION
    assert wire.produce(topic, batch_of(bytes(2**20))).error == Code.MESSAGE_TOO_LARGE
    assert {wire.fetch(topic, offset).error for offset in (-1, 1)} == {Code.OFFSET_OUT_OF_RANGE}
    flipped = wire.produce(topic, batch_of(b"1")[:-1] + b"x")
    assert (flipped.error, "CRC" in flipped.message) == (Code.CORRUPT_MESSAGE, True)
    assert wire.frame() is None  # so that no batch overtakes the retry
    assert values(broker, topic) == []


def test_a_waiting_fetch_returns_with_a_record_of_any_partition(broker, wire, topic):
    assert wire.fetch(topic, 0).batches == b""
    wire.send(fetch_request(topic, {0: 0, 1: 0}, wait_ms=600_000))
    broker.put(topic, 1, "news")
    idle, busy = wire.receive(records.FetchRequest).topics[0].partitions
    assert (idle.batches, busy.end, batch.decode(busy.batches)[0].value) == (b"", 1, b'"news"')


def test_unsupported_requests_fail_at_once(wire):
    wire.socket.sendall(framed(18, 4, b"\0"))
    versions = wire.receive(cluster.ApiVersionsRequest, 0)
    assert (versions.error, len(versions.apis)) == (Code.UNSUPPORTED_VERSION, len(APIS))
    found = wire.call(cluster.FindCoordinatorRequest(key="t", type=1))
    assert found.error == Code.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    wire.socket.sendall(framed(26, 0, b""))  # EndTxn
    assert wire.frame() is None


def test_no_request_makes_a_handler_fail(broker):
    rng, answered = random.Random(1), 0
    texts = ("fuzzed", "fuzzed", "consumer", "", "a/b", "retention.ms", "\0", "é" * 16_000)
    for _ in range(250):
        broker.node.call("PUT", "/streams/fuzzed", {})  # a request may have deleted it
        key = rng.choice(list(APIS))
        version = rng.randint(*APIS[key].versions)
        body = encode(sample(APIS[key].request, rng, texts), version)
        with broker.connect() as wire, suppress(TimeoutError):  # a fetch may wait
            wire.socket.sendall(framed(key, version, rng.choice([body, body, damaged(body, rng)])))
            wire.socket.settimeout(0.1 if key in (0, 1) else 60)
            answered += wire.frame() is not None
    assert answered > 125
    assert "Traceback" not in broker.node.log()
