"""A Python consumer that reads beside a test, so that the test can check its progress."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager

from jobd.client import Client, Consumer
from tests.cluster.producers import Producers
from tests.integration.node_process import NodeProcess
from tests.support.progress import Progress


class _Reader:
    def __init__(self, outcome: Future[object]) -> None:
        self._outcome = outcome

    def check_errors(self) -> None:
        if self._outcome.done():
            self._outcome.result()

    def log(self) -> str:
        return f"-- reader\n{self._outcome}; pytest has captured its log"


@contextmanager
def reading(
    addresses: list[str], token: str, node: NodeProcess, producers: Producers
) -> Iterator[Progress]:
    """Read all that the producers send, and return the group's progress as a node shows it."""
    with (
        ThreadPoolExecutor(1) as pool,
        Client(addresses, token=token) as client,
        Consumer(client, producers.topic, "reader", start_from="earliest") as consumer,
    ):
        reader = _Reader(pool.submit(deque, consumer, 0))
        with Progress(node, producers.topic, "reader", [producers, reader]).reporting() as progress:
            yield progress
    reader.check_errors()
