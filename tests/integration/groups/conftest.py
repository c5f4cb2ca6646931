"""One node for all tests of groups; each has a topic of its own."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from typing import Any

import pytest

from jobd.client import Client
from tests.integration.client.conftest import cluster_of
from tests.integration.node_process import NodeProcess, running

_NUMBERS = count()


class Topic:
    """A topic of two partitions. A record's data is its offset."""

    def __init__(self, node: NodeProcess, client: Client) -> None:
        self.name = f"t{next(_NUMBERS)}"
        self._node, self._client = node, client
        self._end = 0
        client.streams.create(self.name, partitions=2)

    def produce(self, each: int, **fields: Any) -> None:
        """Add so many records to each partition."""
        offsets, self._end = range(self._end, self._end + each), self._end + each
        records = [{"partition": p, "data": n, **fields} for n in offsets for p in (0, 1)]
        self._client.streams.produce(self.name, records)

    def call(self, method: str, path: str = "", body: Any = None) -> Any:
        """Ask about its group `g` over HTTP."""
        return self._node.call(method, f"/streams/{self.name}/groups/g{path}", body)

    def offsets(self) -> list[int]:
        """Return the committed offsets of `g`."""
        return [each["offset"] for each in self.call("GET")["partitions"]]

    def told(self, what: str) -> list[dict[str, Any]]:
        """Return the data of its events of a type."""
        where = {"topic": self.name}
        events: Any = self._client.events(f"jobd:stream:{what}", where=where, follow=False)
        return [event.data for event in events]


@pytest.fixture(scope="package")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with running(tmp_path_factory.mktemp("node") / "data") as started:
        yield started


@pytest.fixture
def client(node: NodeProcess) -> Iterator[Client]:
    with Client(cluster_of(node), token=node.token) as made:
        yield made


@pytest.fixture
def topic(node: NodeProcess, client: Client) -> Topic:
    return Topic(node, client)
