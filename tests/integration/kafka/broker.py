"""A node that serves Kafka's protocol, and a connection that sends single requests to it."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Any

from actors.core.topic import batch
from actors.core.topic.batch import Record
from jobd.node.kafka.table import APIS
from jobd.node.kafka.wire import admin, cluster, groups, records
from jobd.node.kafka.wire.codec import Message, Reader, encode
from tests.integration.node_process import NodeProcess, running

KEYS = {api.request: key for key, api in APIS.items()}
_NUMBERS = count()


class Broker:
    def __init__(self, node: NodeProcess) -> None:
        self.node = node
        self.token = node.token
        own = node.call("GET", f"/nodes/{node.call('GET', '/status')['node']}")
        self.port = int(own["addresses"]["kafka"].rpartition(":")[2])
        self.address = f"127.0.0.1:{self.port}"

    @property
    def login(self) -> dict[str, Any]:
        """The settings of kafka-python and aiokafka."""
        return {
            "bootstrap_servers": self.address,
            "security_protocol": "SASL_PLAINTEXT",
            "sasl_mechanism": "PLAIN",
            "sasl_plain_username": "jobd",
            "sasl_plain_password": self.token,
        }

    def new_topic(self, **settings: Any) -> str:
        name = f"Topic{next(_NUMBERS)}"
        self.node.call("PUT", f"/streams/{name}", settings)
        return name

    def new_token(self, *scopes: str) -> dict[str, Any]:
        body = {"name": f"token{next(_NUMBERS)}", "scopes": scopes}
        return self.node.call("POST", "/tokens", body)

    def put(self, topic: str, partition: int, *values: Any) -> None:
        body = {"records": [{"partition": partition, "data": value} for value in values]}
        self.node.call("POST", f"/streams/{topic}/records", body)

    def stored(self, topic: str, partition: int = 0) -> list[dict[str, Any]]:
        path = f"/streams/{topic}/partitions/{partition}/records?limit=2000"
        return self.node.call("GET", path)["items"]

    def group(self, topic: str, name: str) -> dict[str, Any]:
        return self.node.call("GET", f"/streams/{topic}/groups/{name}")

    def connect(self, token: str | None = None) -> Wire:
        """Return a connection that has logged in."""
        wire = Wire(self.port)
        assert wire.log_in(token or self.token).error == 0
        return wire


@contextmanager
def listening(data: Path, *args: str, **settings: str) -> Iterator[Broker]:
    """Run a node with these keys of `streams.kafka`."""
    settings = {"bind": "127.0.0.1:0"} | settings
    environment = {f"JOBD_CFG_STREAMS__KAFKA__{k.upper()}": v for k, v in settings.items()}
    with running(data, *args, environment=environment) as node:
        yield Broker(node)


def response_to(request: type[Message]) -> type[Message]:
    name = request.__name__.replace("Request", "Response").removeprefix("Incremental")
    found = (getattr(module, name, None) for module in (admin, cluster, groups, records))
    return next(filter(None, found), groups.MemberResponse)


def framed(key: int, version: int, body: bytes) -> bytes:
    header = cluster.RequestHeader(key=key, version=version, correlation_id=7, client_id="test")
    frame = encode(header, 0) + body
    return len(frame).to_bytes(4) + frame


def batch_of(*values: bytes, producer: int = -1, sequence: int = -1) -> bytes:
    plain = batch.encode([Record(0, 1_000, None, value) for value in values])
    fields = batch.preamble(plain)._replace(
        producer_id=producer, producer_epoch=0, sequence=sequence
    )
    return batch.assemble(fields, plain[batch.HEADER_BYTES :])


def produce_request(topic: str, sent: bytes, acks: int = -1) -> records.ProduceRequest:
    partitions = [records.ProducePartition(partition=0, batch=sent)]
    topics = [records.ProduceTopic(name=topic, partitions=partitions)]
    return records.ProduceRequest(acks=acks, timeout_ms=30_000, topics=topics)


def fetch_request(topic: str, offsets: dict[int, int], wait_ms: int = 0) -> records.FetchRequest:
    partitions = [
        records.FetchPartition(partition=number, offset=offset, max_bytes=2**20)
        for number, offset in offsets.items()
    ]
    return records.FetchRequest(
        replica=-1,
        max_wait_ms=wait_ms,
        min_bytes=1,
        max_bytes=50 * 2**20,
        isolation=0,
        topics=[records.FetchTopic(name=topic, partitions=partitions)],
    )


class Wire:
    """Sends requests that no well-behaved client would, or in an order that a test chooses."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)

    def __enter__(self) -> Wire:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def send(self, request: Message, version: int | None = None) -> None:
        key = KEYS[type(request)]
        version = APIS[key].versions.last if version is None else version
        self.socket.sendall(framed(key, version, encode(request, version)))

    def frame(self) -> bytes | None:
        """Return the next frame, or None once the node has closed the connection."""
        try:
            size = self._read(4)
            return self._read(int.from_bytes(size))
        except ConnectionError:
            return None

    def _read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (piece := self.socket.recv(size - len(data))):
                raise ConnectionResetError
            data += piece
        return data

    def receive(self, request: type[Message], version: int | None = None) -> Any:
        frame = self.frame()
        assert frame is not None, "the node has closed the connection"
        version = APIS[KEYS[request]].versions.last if version is None else version
        return Reader(frame[4:]).message(response_to(request), version)

    def call(self, request: Message, version: int | None = None) -> Any:
        self.send(request, version)
        return self.receive(type(request), version)

    def log_in(self, token: str) -> cluster.SaslAuthenticateResponse:
        assert self.call(cluster.SaslHandshakeRequest(mechanism="PLAIN")).error == 0
        return self.call(cluster.SaslAuthenticateRequest(credentials=f"\0me\0{token}".encode()))

    def produce(self, topic: str, sent: bytes) -> records.ProducedPartition:
        return self.call(produce_request(topic, sent)).topics[0].partitions[0]

    def fetch(self, topic: str, offset: int) -> records.FetchedPartition:
        return self.call(fetch_request(topic, {0: offset})).topics[0].partitions[0]
