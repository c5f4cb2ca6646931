"""Producers at the nodes of a cluster, and what must hold of the records that they were told of."""

from __future__ import annotations

import http.client
import random
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

from tests.integration.node_process import NodeProcess, Refused, until

_BATCH = 3
_PAUSE_S = 0.05
_PATIENCE_S = 1.0  # then the same is sent to another node


def partitions_of(node: NodeProcess, topic: str) -> list[dict[str, Any]]:
    """Return the partitions of a topic as a node shows them."""
    found: list[dict[str, Any]] = node.call("GET", f"/streams/{topic}")["partitions"]
    return found


def settled(node: NodeProcess, topic: str, copies: set[str]) -> None:
    """Wait until every partition has its copies at these nodes, all in sync."""

    def is_settled() -> bool:
        found = partitions_of(node, topic)
        return all(set(each["copies"]) == set(each["in_sync"]) == copies for each in found)

    until(is_settled)


def records_of(node: NodeProcess, topic: str, partition: int) -> list[dict[str, Any]]:
    """Return all records of a partition."""
    records: list[dict[str, Any]] = []
    offset = 0
    while True:
        path = f"/streams/{topic}/partitions/{partition}/records?offset={offset}&limit=1000"
        page = node.call("GET", path)
        records += page["items"]
        if (offset := page["next_offset"]) >= page["end"]:
            return records


class Producers:
    """One for each partition sends 0, 1, 2, … to any node, each batch until it is acknowledged."""

    def __init__(self, doors: Callable[[], Sequence[NodeProcess]], topic: str, count: int) -> None:
        self._doors = doors
        self._bearer = f"Bearer {doors()[0].token}"  # an idempotency key is of one token
        self.topic = topic
        self.offsets: list[list[int]] = [[] for _ in range(count)]  # of each number, by partition
        self.refusals: list[Refused] = []  # that were not worth another try
        self.is_stopped = False

    def produce(self, partition: int) -> None:
        offsets, rng = self.offsets[partition], random.Random(partition)
        while not self.is_stopped:
            first = len(offsets)
            records = [{"partition": partition, "data": first + n} for n in range(_BATCH)]
            headers = {"Idempotency-Key": f"{partition}-{first}", "Authorization": self._bearer}
            with suppress(OSError, http.client.HTTPException):
                try:
                    answer = rng.choice(self._doors()).call(
                        "POST",
                        f"/streams/{self.topic}/records",
                        {"records": records},
                        headers,
                        timeout_s=_PATIENCE_S,
                    )
                    offsets += [item["offset"] for item in answer["items"]]
                except Refused as refused:
                    self.refusals += [] if refused.status == 503 else [refused]
            time.sleep(_PAUSE_S)

    def go_on(self) -> None:
        """Wait until every partition has acknowledged a batch that was sent from now on."""
        before = [len(each) for each in self.offsets]
        until(lambda: all(len(o) > n + _BATCH for o, n in zip(self.offsets, before, strict=True)))

    def check_errors(self) -> None:
        assert not self.refusals, self.refusals[:3]

    def log(self) -> str:
        return f"-- producers\nacknowledged: {list(map(len, self.offsets))}, {self.refusals[:3]}"

    def check(self, node: NodeProcess) -> None:
        """Require each acknowledged record at its offset, once and in order."""
        self.check_errors()
        for partition, offsets in enumerate(self.offsets):
            found = records_of(node, self.topic, partition)
            assert [each["data"] for each in found] == list(range(len(found)))
            assert [each["offset"] for each in found[: len(offsets)]] == offsets


@contextmanager
def producing(
    doors: Callable[[], Sequence[NodeProcess]], topic: str, partitions: int
) -> Iterator[Producers]:
    """Make a topic, and produce to it meanwhile."""
    doors()[0].call("PUT", f"/streams/{topic}", {"partitions": partitions})
    producers = Producers(doors, topic, partitions)
    threads = [threading.Thread(target=producers.produce, args=(n,)) for n in range(partitions)]
    for thread in threads:
        thread.start()
    try:
        producers.go_on()
        yield producers
    finally:
        producers.is_stopped = True
        for thread in threads:
            thread.join()
