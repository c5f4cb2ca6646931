"""The listener for Kafka clients, on a node in memory."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from jobd.node.kafka.listener import KafkaListener
from jobd.node.kafka.session import Service
from tests.integration.kafka.broker import Wire
from tests.unit.limits.node import ControlledNode
from tests.unit.memory.topics import topics_of


class Listener(NamedTuple):
    """`connect` returns a connection that has logged in."""

    address: str
    connect: Callable[[], Wire]


@contextmanager
def listener_of(node: ControlledNode, directory: Path, partitions: int = 1) -> Iterator[Listener]:
    """Let a node serve Kafka clients, and give it the topic `t`."""

    def connect() -> Wire:
        wire = stack.enter_context(Wire(port))
        wire.log_in(node.token)
        return wire

    with topics_of(node, directory), ExitStack() as stack:
        node.call("PUT", "/streams/t", {"partitions": partitions})
        service = node.do(
            Service, node.node.gateway, node.node.clock.now_ms, "c1", needs_token=True
        )
        service.auto_create_partitions = 1
        listener = KafkaListener(service)
        port = node.wait(listener.listen("127.0.0.1", 0, None))
        service.url = f"kafka://127.0.0.1:{port}"
        stack.callback(lambda: node.wait(listener.cleanup()))
        yield Listener(f"127.0.0.1:{port}", connect)
