"""`client.streams` and the producers, over the real door, actors and files."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from itertools import count
from typing import Any

import msgspec
import pytest

from actors import limits
from actors.core.topic import batch
from actors.core.topic.json_form import RecordView
from actors.errors import (
    AskTimeout,
    Cancelled,
    Corrupt,
    InvalidInput,
    NotFound,
    OutcomeUnknown,
    TooLarge,
)
from jobd.client import AsyncClient, AsyncProducer, Client, Producer
from jobd.client.batches import Delivery
from tests.integration.node_process import until
from tests.unit.client.door import Door, served_door
from tests.unit.memory.topics import topics_of

NAMES = (f"topic.{number:03d}" for number in count())


@pytest.fixture(scope="module")
def door(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Door]:
    with served_door() as one, topics_of(one, tmp_path_factory.mktemp("topics")):
        yield one


@pytest.fixture
def client(door: Door) -> Iterator[Client]:
    with Client(door.address, token=door.token) as one:
        yield one


@pytest.fixture
def topic(client: Client) -> str:
    return client.streams.create(next(NAMES), partitions=3).name


class Gate:
    """Stands between the door and the partitions. It holds answers, or has errors for them."""

    def __init__(self, door: Door, monkeypatch: pytest.MonkeyPatch) -> None:
        self.batches: list[bytes] = []
        self.errors: list[Exception] = []
        self.is_open = threading.Event()
        self.is_open.set()
        self._produce = door.node.gateway.topics.produce
        monkeypatch.setattr(door.node.gateway.topics, "produce", self._pass)

    async def _pass(self, topic: Any, batches: dict[int, bytes], key: str) -> Any:
        answer = await self._produce(topic, batches, key)
        self.batches += batches.values()
        await asyncio.to_thread(self.is_open.wait, 60)
        if self.errors:
            raise self.errors.pop()
        return answer


@pytest.fixture
def gate(door: Door, monkeypatch: pytest.MonkeyPatch) -> Iterator[Gate]:
    made = Gate(door, monkeypatch)
    yield made
    made.is_open.set()


def values(client: Client, topic: str, partition: int = 0) -> list[bytes | None]:
    return [record.value for record in client.streams.fetch(topic, partition).records]


def test_the_verbs_of_topics(client: Client, topic: str) -> None:
    assert client.streams.create(topic, retention="1h").retention_ms == 3_600_000
    sent = [{"partition": 1, "data": {"n": n}, "timestamp": n * 1_000} for n in range(3)]
    placed = client.streams.produce(topic, sent, idempotency_key="k")
    assert [(each.partition, each.offset) for each in placed] == [(1, 0), (1, 1), (1, 2)]
    assert client.streams.produce(topic, sent, idempotency_key="k") == placed
    assert [each.name for each in client.streams.list(topic)] == [topic]
    for read in (
        client.streams.fetch(topic, 1, 2),
        client.streams.fetch(topic, 1, since="1970-01-01T00:00:02Z"),
    ):
        assert ([r.value for r in read.records], read.next_offset) == ([b'{"n":2}'], 3)
    client.streams.delete(topic)
    with pytest.raises(NotFound):
        client.streams.get(topic)


def test_a_tail_outlives_its_link_but_not_its_topic(door: Door, client: Client, topic: str) -> None:
    client.streams.produce(topic, [{"key": "a", "data": {"n": n}} for n in (0, 1)])
    with closing(client.streams.tail(topic, last=2, where={"n": 1})) as tail:
        first = next(tail)
        door.restart()
        client.streams.produce(topic, [{"key": "a", "data": {"n": 1}}])
        second = next(tail)
        assert isinstance(first, RecordView) and isinstance(second, RecordView)
        assert (first.offset, second.offset, second.data) == (1, 2, msgspec.Raw(b'{"n":1}'))
        client.streams.delete(topic)
        with pytest.raises(NotFound):
            next(tail)


@pytest.mark.slow
@pytest.mark.parametrize("compression", [None, "gzip"])
def test_threads_keep_their_order_and_get_their_offsets(
    client: Client, topic: str, compression: Any
) -> None:
    producer = Producer(client, topic, batch_size=7, compression=compression, buffer_bytes=2_000)
    with producer, ThreadPoolExecutor(4) as pool:
        sent = list(
            pool.map(lambda key: [producer.send(f"{key}{n}", key=key) for n in range(100)], "abcd")
        )
    stored = [values(client, topic, number) for number in range(3)]
    assert sum(map(len, stored)) == 400
    for key, deliveries in zip("abcd", sent, strict=True):
        placed = [each.result(0) for each in deliveries]
        assert {at.partition for at in placed} == {batch.partition_of(key.encode(), 3)}
        assert [at.offset for at in placed] == sorted(at.offset for at in placed)
        found = [stored[at.partition][at.offset] for at in placed]
        assert found == [f"{key}{n}".encode() for n in range(100)]


def test_what_a_value_becomes(client: Client, topic: str) -> None:
    with Producer(client, topic) as producer:
        for value in (b"\xff", "é", {"a": 1}, None, bytearray(b"b")):
            producer.send(value, key="k", headers={"h": "v"}, partition=0, timestamp_ms=5)
    records = client.streams.fetch(topic).records
    assert [r.value for r in records] == [b"\xff", "é".encode(), b'{"a":1}', None, b"b"]
    assert records[0][1:] == (5, b"k", b"\xff", (("h", b"v"),))
    with pytest.raises(RuntimeError, match="closed"):
        producer.send(1)


def test_what_is_wrong_is_refused_at_once(client: Client, topic: str) -> None:
    wrong: list[tuple[type[Exception], Any, dict[str, Any]]] = [
        (TooLarge, b"x" * limits.TOPIC_BATCH_BYTES, {}),
        (InvalidInput, 1, {"partition": 3}),
        (InvalidInput, 1, {"timestamp_ms": 1.5}),
        (TypeError, object(), {}),
        (TypeError, 1, {"key": 7}),
    ]
    with Producer(client, topic) as producer:
        for error, value, fields in wrong:
            with pytest.raises(error):
                producer.send(value, **fields)
        largest = producer.send(b"x" * (limits.TOPIC_BATCH_BYTES - 100))
    assert largest.result(0).offset == 0
    with pytest.raises(NotFound):
        Producer(client, "missing").send(1)
    with pytest.raises(InvalidInput, match="acks"):
        Producer(client, topic, acks="all")  # type: ignore[arg-type]


def test_a_batch_goes_when_it_is_full_or_has_lingered(client: Client, topic: str) -> None:
    with Producer(client, topic, linger_s=60, batch_size=2) as producer:
        first, _, third = [producer.send(n) for n in range(3)]
        assert first.result(60).offset == 0
        with pytest.raises(AskTimeout):
            third.result(0.05)
        producer.flush()
        assert third.result(0).partition != first.result().partition
    with Producer(client, topic, linger_s=0.01) as producer:
        producer.send(1).result(60)
    with Producer(client, topic, linger_s=60, acks="each") as producer:
        assert producer.send(1).done()


def test_one_batch_is_in_flight_and_the_buffer_is_bounded(
    client: Client, topic: str, gate: Gate
) -> None:
    gate.is_open.clear()
    sent: list[Delivery] = []
    with (
        Producer(client, topic, batch_size=1, buffer_bytes=3_000) as producer,
        ThreadPoolExecutor(1) as pool,
    ):
        sending = pool.submit(
            sent.extend, (producer.send(b"x" * 1_000, partition=0) for _ in range(9))
        )
        until(lambda: gate.batches and len(sent) >= 3)
        assert (len(values(client, topic)), len(sent)) == (1, 3)
        gate.is_open.set()
        sending.result()
    assert [each.result(0).offset for each in sent] == list(range(9))


def test_a_batch_whose_answer_is_lost_is_stored_once(
    door: Door, client: Client, topic: str, gate: Gate
) -> None:
    gate.errors.append(OutcomeUnknown("lost", idempotency_key="", job_id=""))
    with Producer(client, topic, batch_size=1) as producer:
        producer.send("a", partition=0).result(60)
        gate.is_open.clear()
        producer.send("b", partition=0)
        until(lambda: len(gate.batches) == 3)
        door.restart()
        gate.is_open.set()
        producer.send("c", partition=0)
    assert (len(gate.batches), values(client, topic)) == (5, [b"a", b"b", b"c"])


def test_nothing_overtakes_a_failed_batch(client: Client, topic: str, gate: Gate) -> None:
    gate.is_open.clear()
    gate.errors.append(Corrupt("for good"))
    with Producer(client, topic, batch_size=1) as producer:
        failed, behind = producer.send("a", partition=0), producer.send("b", partition=0)
        gate.is_open.set()
        with pytest.raises(Corrupt):
            failed.result(60)
        with pytest.raises(Cancelled):
            behind.result(60)
        with pytest.raises(Corrupt):
            producer.send("not taken", partition=0)
        producer.send("c", partition=0)
    assert values(client, topic) == [b"a", b"c"]


@pytest.mark.slow
def test_the_asyncio_producer(door: Door, topic: str, gate: Gate) -> None:
    async def scenario() -> None:
        async with AsyncClient(door.address, token=door.token) as client:
            async with AsyncProducer(client, topic, batch_size=7, buffer_bytes=500) as producer:
                sent = [await producer.send(n, key="k") for n in range(100)]
                last = await sent[-1]
            assert [each.result().offset for each in sent] == list(range(100))
            read = await client.streams.fetch(topic, last.partition)
            assert [r.value for r in read.records] == [b"%d" % n for n in range(100)]
            assert (await AsyncProducer(client, topic, acks="each").send(1)).done()
            gate.errors.append(Corrupt("for good"))
            with pytest.raises(Corrupt):
                async with AsyncProducer(client, topic, linger_s=60) as producer:
                    await producer.send(1)

    asyncio.run(scenario())


@pytest.mark.parametrize("number", [float("nan"), float("inf"), float("-inf")])
def test_a_number_that_json_lacks_is_refused(client: Client, number: float) -> None:
    name = next(NAMES)
    client.streams.create(name)
    value = {"none": None, "readings": [1.5, number]}
    with Producer(client, name) as producer:
        calls = [
            lambda: producer.send(value),
            lambda: client.streams.produce(name, [{"data": value}]),
            lambda: client.submit({"name": "a", "type": "js", "code": "1", "input": value}),
            lambda: client.emit("measured", data=value),
        ]
        for call in calls:
            with pytest.raises(InvalidInput, match=r"readings\[1\] is -?(nan|inf)"):
                call()
        producer.send({"none": None, "raw": msgspec.Raw(b"1e999")})
    assert [each.value for each in client.streams.fetch(name).records] == [
        b'{"none":null,"raw":1e999}'
    ]
