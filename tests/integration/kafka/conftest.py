"""One node with a listener for Kafka clients. Each test has topics of its own."""

from __future__ import annotations

from contextlib import ExitStack, closing

import pytest
from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer

from tests.integration.kafka.broker import Broker, listening


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    with listening(tmp_path_factory.mktemp("node") / "data") as started:
        yield started
        assert "Traceback" not in started.node.log()


@pytest.fixture
def topic(broker):
    return broker.new_topic(partitions=2)


@pytest.fixture
def wire(broker):
    with broker.connect() as connection:
        yield connection


class Clients:
    """Makes kafka-python's clients, which get only the address and the credentials by default."""

    def __init__(self, broker: Broker, stack: ExitStack) -> None:
        self._broker = broker
        self._stack = stack

    def _open(self, kind, *args, **settings):
        return self._stack.enter_context(closing(kind(*args, **self._broker.login | settings)))

    def producer(self, **settings):
        return self._open(KafkaProducer, **settings)

    def consumer(self, *topics, **settings):
        return self._open(KafkaConsumer, *topics, **settings)

    def admin(self, **settings):
        return self._open(KafkaAdminClient, **settings)


@pytest.fixture
def clients(broker):
    with ExitStack() as stack:
        yield Clients(broker, stack)
