"""A producer's buffer, which holds records in per-partition batches until they are acknowledged.

This module has no I/O and no locks. The blocking and asyncio producers supply their own.

1. A partition has at most one batch in flight, so its records stay in order. The next batch fills
   in the meantime, and is encoded as soon as it is full.
2. A partial batch is sent when its partition is free, and either its linger time has passed or a
   caller is waiting for it.
3. A batch keeps its idempotency key across retries, at any node.
4. When a batch fails permanently, the later batches of its partition fail too, so none overtakes
   it.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections import deque
from collections.abc import Generator, Mapping
from concurrent.futures import Future
from functools import lru_cache
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.topic import batch
from actors.core.topic.batch import Record
from actors.errors import Cancelled, InvalidInput, TooLarge
from jobd.api.views.topic_views import Placed, PlacedBatch, TopicSettings
from jobd.client.endpoints import Ops
from jobd.client.flow import WaitTimeout
from jobd.client.json_value import json_of
from jobd.client.operation import Operation
from jobd.transport.origin import Origin

Key = str | bytes | None
Headers = Mapping[str, str | bytes | None] | None

_FULL_BYTES: Final = limits.TOPIC_BATCH_BYTES // 2  # the node may add a job's cause to each record
_MOST_BYTES: Final = limits.TOPIC_BATCH_BYTES - batch.HEADER_BYTES
_FIELDS_BYTES: Final = 24  # at most, of the numbers of a record or a header
_PLAIN: Final = (str, bytes, bytearray, memoryview, type(None))  # values that are not made JSON
_partition_of: Final = lru_cache(4096)(batch.partition_of)


class Batch:
    """Records for one partition. `done` has the first one's offset once they are acknowledged."""

    __slots__ = ("done", "due_s", "operation", "origin", "partition", "records", "size_bytes")

    def __init__(self, partition: int, due_s: float) -> None:
        self.partition = partition
        self.due_s = due_s
        self.origin = Origin("delivery")
        self.records: list[Record] = []
        self.size_bytes = 0
        self.operation: Operation[PlacedBatch] | None = None  # once it takes no more
        self.done: Future[int] = Future()
        self.done.set_running_or_notify_cancel()  # who gives up waiting does not cancel it


class Delivery(msgspec.Struct, frozen=True, eq=False, gc=False):
    """The future of a record that was sent. With the asyncio producer, await it."""

    _batch: Batch
    _index: int

    def done(self) -> bool:
        """Return whether the record is acknowledged or has failed."""
        return self._batch.done.done()

    def result(self, timeout_s: float | None = None) -> Placed:
        """Wait until the record is acknowledged, and return its partition and offset.

        Raises the error of the record's batch if it failed, or AskTimeout on timeout.
        """
        if not self.done():
            self._batch.origin.check()
        try:
            return Placed(self._batch.partition, self._batch.done.result(timeout_s) + self._index)
        except TimeoutError:
            raise WaitTimeout(f"the record was not acknowledged within {timeout_s:g} s") from None

    def __await__(self) -> Generator[Any, None, Placed]:
        if not self.done():
            self._batch.origin.check()
            yield from asyncio.wrap_future(self._batch.done)
        return self.result()


class Batches:
    """The batches of one topic. `has_news` says that one has been begun or filled."""

    def __init__(self, topic: TopicSettings, linger_s: float, batch_size: int, gzip: bool) -> None:
        self.size_bytes = 0
        self.has_news = False
        self.origin = Origin("producer")
        self._topic = topic
        self._linger_s = linger_s
        self._batch_size = batch_size
        self._gzip = gzip
        self._open: dict[int, Batch] = {}
        self._queued: dict[int, deque[Batch]] = {}  # the open one is the last
        self._flying: dict[int, Batch] = {}
        self._keyless = random.randrange(topic.partition_count)  # noqa: S311 - it spreads the load

    def add(
        self, value: Any, key: Key, headers: Headers, partition: int | None, timestamp_ms: int
    ) -> Delivery:
        """Put a record into the open batch of its partition.

        Raises InvalidInput, TooLarge; TypeError for a value that is not bytes and has no JSON.
        """
        if value.__class__ is not bytes:
            value = _bytes(value) if isinstance(value, _PLAIN) else json_of(value)
        size_bytes = _FIELDS_BYTES if value is None else _FIELDS_BYTES + len(value)
        if key is not None:
            key = _bytes(key)
            size_bytes += len(key or b"")
        pairs: tuple[tuple[str, bytes | None], ...] = ()
        if headers:
            pairs = tuple([(name, _bytes(text)) for name, text in headers.items()])
            size_bytes += sum([_FIELDS_BYTES + len(n.encode()) + len(v or b"") for n, v in pairs])
        if partition is None:
            count = self._topic.partition_count
            partition = self._keyless if key is None else _partition_of(key, count)
        into = self._open.get(partition)
        if into is None or into.size_bytes + size_bytes > _FULL_BYTES:
            into = self._begin(partition, size_bytes)
        records = into.records
        records.append(tuple.__new__(Record, (0, timestamp_ms, key, value, pairs)))
        into.size_bytes += size_bytes
        self.size_bytes += size_bytes
        count = len(records)
        if count == self._batch_size:
            self._seal(into)
        return Delivery(into, count - 1)

    def hurry(self) -> list[Future[int]]:
        """Let no batch linger; return the futures of all that are not acknowledged."""
        for each in self._open.values():
            each.due_s = 0.0
        held = [*self._flying.values(), *[b for queue in self._queued.values() for b in queue]]
        return [each.done for each in held]

    def due_s(self) -> float | None:
        """Return when the next batch may be sent; None while none waits for a free partition."""
        return min((each.due_s for each in self._first()), default=None)

    def take(self) -> tuple[Batch, Operation[PlacedBatch]] | None:
        """Return a batch that is to be sent now, with its request. It is in flight from now on."""
        now_s = time.monotonic()
        found = next((each for each in self._first() if each.due_s <= now_s), None)
        if found is None:
            return None
        queue = self._queued.pop(found.partition)
        self._flying[found.partition] = queue.popleft()
        if queue:
            self._queued[found.partition] = queue  # behind the other partitions
        return found, found.operation or self._seal(found)

    def acknowledged(self, sent: Batch, placed: PlacedBatch) -> None:
        """Take the answer of a batch in flight."""
        self.size_bytes -= self._flying.pop(sent.partition).size_bytes
        sent.operation = None
        sent.done.set_result(placed.offset)

    def failed(self, sent: Batch, error: BaseException) -> None:
        """Give up a batch in flight, and those behind it (4)."""
        self.size_bytes -= self._flying.pop(sent.partition).size_bytes
        sent.done.set_exception(error)
        self._open.pop(sent.partition, None)
        for each in self._queued.pop(sent.partition, ()):
            self.size_bytes -= each.size_bytes
            each.done.set_exception(Cancelled(f"not sent: an earlier batch has failed: {error}"))

    def _first(self) -> Generator[Batch, None, None]:
        return (queue[0] for number, queue in self._queued.items() if number not in self._flying)

    def _begin(self, partition: int, size_bytes: int) -> Batch:
        """Return a new batch for a record of this size."""
        if size_bytes > _MOST_BYTES:
            raise TooLarge(
                f"a record of {size_bytes} bytes does not fit in a batch (TOPIC_BATCH_BYTES)",
                remedy="Store the data elsewhere, and produce a record that refers to it.",
            )
        if partition.__class__ is not int or not 0 <= partition < self._topic.partition_count:
            last = self._topic.partition_count - 1
            raise InvalidInput(
                f"the topic has no partition {partition!r}: its last partition is {last}"
            )
        if partition in self._open:
            self._seal(self._open[partition])
        self._open[partition] = made = Batch(partition, time.monotonic() + self._linger_s)
        self._queued.setdefault(partition, deque()).append(made)
        self.has_news = True
        return made

    def _seal(self, full: Batch) -> Operation[PlacedBatch]:
        """Encode a batch. Records without a key go to the next partition from now on."""
        del self._open[full.partition]
        if full.partition == self._keyless:
            self._keyless = (self._keyless + 1) % self._topic.partition_count
        body = batch.encode(full.records, gzip=self._gzip)
        if len(body) > limits.TOPIC_BATCH_BYTES:  # gzip has made it larger
            body = batch.encode(full.records)
        full.operation = Ops.produce_batch(
            self._topic.name, body=body, partition=full.partition, topic_id=self._topic.id
        ).into(PlacedBatch)
        full.records, full.due_s, self.has_news = [], 0.0, True
        return full.operation


def _bytes(text: Any) -> bytes | None:
    """Return a key, a header or a plain value as bytes. Raises TypeError."""
    if isinstance(text, str):
        return text.encode()
    if not isinstance(text, bytes | bytearray | memoryview | None):
        raise TypeError(f"a key or header must be str or bytes, not {type(text).__name__}")
    return None if text is None else bytes(text)
