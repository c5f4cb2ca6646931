"""Blocking and asyncio producers, which batch records and send them in the background."""

from __future__ import annotations

import asyncio
import threading
import time
from concurrent import futures
from contextlib import suppress
from typing import Any, Final, Generic, Literal, Self, TypeVar

from actors import limits
from actors.errors import InvalidInput
from jobd.api.views.topic_views import PlacedBatch, TopicSettings
from jobd.client.async_client import AsyncClient
from jobd.client.batches import Batch, Batches, Delivery, Headers, Key
from jobd.client.client import Client
from jobd.client.operation import Operation
from jobd.client.streams import topic_for_producer

C = TypeVar("C")

_SENDERS: Final = 8  # threads of a blocking producer, each with one batch in flight


class _Producer(Generic[C]):
    """The logic that both producers share. The blocking producer calls it under its lock."""

    def __init__(
        self,
        client: C,
        topic: str,
        *,
        linger_s: float = 0.005,
        batch_size: int = 1_000,
        acks: Literal["flush", "each"] = "flush",
        compression: Literal["gzip"] | None = None,
        buffer_bytes: int = 4 * 1024 * 1024,
    ) -> None:
        if not 1 <= batch_size <= limits.TOPIC_BATCH_RECORDS:
            raise InvalidInput(f"batch_size must be 1 to {limits.TOPIC_BATCH_RECORDS} records")
        if acks not in ("flush", "each"):
            raise InvalidInput(
                f'acks must be "flush" or "each", not {acks!r}',
                remedy=(
                    "acks only controls when your program waits; the node always responds after a "
                    "majority has synced the records."
                ),
            )
        if compression not in ("gzip", None):
            raise InvalidInput(f'compression must be "gzip" or None, not {compression!r}')
        if not (0 <= linger_s <= limits.WAIT_S and buffer_bytes > 0):
            raise InvalidInput(f"linger_s must be 0 to {limits.WAIT_S}, and buffer_bytes above 0")
        self._client = client
        self._topic = topic
        self._waits = acks == "each"
        self._settings = 0.0 if self._waits else linger_s, batch_size, compression == "gzip"
        self._buffer_bytes = buffer_bytes
        self._batches: Batches | None = None  # once the topic is known
        self._error: BaseException | None = None  # of which the caller has not been told
        self._is_closed = False
        self._prepare()

    def _prepare(self) -> None:
        raise NotImplementedError

    def _know(self, topic: TopicSettings) -> Batches:
        self._batches = self._batches or Batches(topic, *self._settings)
        return self._batches

    @property
    def _is_inherited(self) -> bool:
        """Whether its records are those of a parent process, which sends them."""
        return self._batches is not None and self._batches.origin.is_inherited

    def _check(self) -> None:
        """Raise a failed batch's error once, or RuntimeError if the producer is closed."""
        self._raise_error()
        if self._is_closed:
            raise RuntimeError("the producer is closed")

    def _raise_error(self) -> None:
        error, self._error = self._error, None
        if error is not None:
            raise error

    def _settle(self, batches: Batches, sent: Batch, outcome: PlacedBatch | BaseException) -> None:
        if isinstance(outcome, PlacedBatch):
            batches.acknowledged(sent, outcome)
            return
        batches.failed(sent, outcome)
        if not self._waits:
            self._error = self._error or outcome


class Producer(_Producer[Client]):
    """A thread-safe producer for one topic. Close it, or use it as a context manager.

    A batch is sent when it reaches `batch_size` records or 512 KiB, or after `linger_s`. `send`
    blocks while `buffer_bytes` are unacknowledged. The node always acknowledges a batch after a
    majority has synced it. `acks` decides which calls wait for that: `flush` and `close`, or `each`
    send.

    A batch is retried, on other nodes too, until the client's timeout, and is stored only once.
    After the timeout it fails, along with later batches for its partition, and the next `send`,
    `flush` or `close` raises the error. After OutcomeUnknown, the records may have been stored.
    Only one thread gets the error, so if several threads send, each should check its deliveries.
    """

    def _prepare(self) -> None:
        self._lock = threading.Lock()
        self._work = threading.Condition(self._lock)
        self._room = threading.Condition(self._lock)
        self._senders = self._idle = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def send(
        self,
        value: Any,
        *,
        key: Key = None,
        headers: Headers = None,
        partition: int | None = None,
        timestamp_ms: int | None = None,
    ) -> Delivery:
        """Add a record, and return its future. Raises NotFound, InvalidInput, TooLarge.

        Bytes and strings are stored unchanged, None as a tombstone, and any other value as JSON.
        The key determines the partition, unless you pass `partition`.
        """
        batches = self._batches
        if batches is None:
            topic = self._client.run(topic_for_producer(self._topic))
            with self._lock:
                batches = self._know(topic)
        batches.origin.check()
        stamp = time.time_ns() // 1_000_000 if timestamp_ms is None else _checked(timestamp_ms)
        with self._lock:
            while batches.size_bytes >= self._buffer_bytes:
                batches.hurry()
                self._wake(batches)
                self._room.wait()
            if self._error is not None or self._is_closed:
                self._check()
            delivery = batches.add(value, key, headers, partition, stamp)
            if batches.has_news:
                self._wake(batches)
        if self._waits:
            delivery.result()
        return delivery

    def flush(self) -> None:
        """Wait until all records sent so far are acknowledged, or raise the error."""
        if (batches := self._batches) is not None:
            batches.origin.check()
            with self._lock:
                held = batches.hurry()
                self._wake(batches)
            futures.wait(held)
            with self._lock:
                self._raise_error()

    def close(self) -> None:
        """Flush, and stop accepting records. The client stays open."""
        if self._is_inherited:
            return
        with self._lock:
            self._is_closed = True
        try:
            self.flush()
        finally:
            with self._lock:
                self._work.notify_all()

    def _wake(self, batches: Batches) -> None:
        """Wake a sender if a batch is ready to be sent."""
        batches.has_news = False
        if batches.due_s() is None:
            return
        if self._idle:
            self._work.notify()
        elif self._senders < _SENDERS:
            name = f"producer of {self._topic}"
            threading.Thread(target=self._run, args=(batches,), name=name, daemon=True).start()
            self._senders += 1

    def _run(self, batches: Batches) -> None:
        while (taken := self._take(batches)) is not None:
            sent, asked = taken
            outcome: PlacedBatch | BaseException
            try:
                outcome = self._client.call(asked)
            except Exception as error:
                outcome = error
            with self._lock:
                self._settle(batches, sent, outcome)
                self._room.notify_all()

    def _take(self, batches: Batches) -> tuple[Batch, Operation[PlacedBatch]] | None:
        """Wait for a batch to send. Return None once the producer is closed and has none left."""
        with self._lock:
            while (taken := batches.take()) is None:
                due_s = batches.due_s()
                if due_s is None and self._is_closed:
                    self._senders -= 1
                    return None
                self._idle += 1
                self._work.wait(None if due_s is None else due_s - time.monotonic())
                self._idle -= 1
            self._wake(batches)
            return taken


class AsyncProducer(_Producer[AsyncClient]):
    """The asyncio version of `Producer`. Use it in `async with`, or call `await close()`."""

    def _prepare(self) -> None:
        self._room = asyncio.Event()
        self._tasks: set[asyncio.Task[None]] = set()
        self._timer: asyncio.TimerHandle | None = None
        self._asking = asyncio.Lock()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def send(
        self,
        value: Any,
        *,
        key: Key = None,
        headers: Headers = None,
        partition: int | None = None,
        timestamp_ms: int | None = None,
    ) -> Delivery:
        """Add a record, and return its future; see `Producer.send`."""
        batches = self._batches
        if batches is None:
            async with self._asking:
                if (batches := self._batches) is None:
                    topic = await self._client.run(topic_for_producer(self._topic))
                    batches = self._know(topic)
        batches.origin.check()
        while batches.size_bytes >= self._buffer_bytes:
            batches.hurry()
            self._pump(batches)
            self._room.clear()
            await self._room.wait()
        if self._error is not None or self._is_closed:
            self._check()
        stamp = time.time_ns() // 1_000_000 if timestamp_ms is None else _checked(timestamp_ms)
        delivery = batches.add(value, key, headers, partition, stamp)
        if batches.has_news:
            self._pump(batches)
            await asyncio.sleep(0)  # a caller that only sends lets the answers in
        if self._waits:
            await delivery
        return delivery

    async def flush(self) -> None:
        """Wait until all records sent so far are acknowledged, or raise the error."""
        if (batches := self._batches) is not None:
            batches.origin.check()
            held = batches.hurry()
            self._pump(batches)
            for done in held:
                with suppress(Exception):
                    await asyncio.wrap_future(done)
            self._raise_error()

    async def close(self) -> None:
        """Flush, and stop accepting records. The client stays open."""
        self._is_closed = True
        if not self._is_inherited:
            await self.flush()

    def _pump(self, batches: Batches) -> None:
        """Send the batches that are due, and schedule the next round."""
        while (taken := batches.take()) is not None:
            task = asyncio.ensure_future(self._run(batches, *taken))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        batches.has_news = False
        if self._timer is not None:
            self._timer.cancel()
        if (due_s := batches.due_s()) is not None:
            loop = asyncio.get_running_loop()
            self._timer = loop.call_later(due_s - time.monotonic(), self._pump, batches)

    async def _run(self, batches: Batches, sent: Batch, asked: Operation[PlacedBatch]) -> None:
        outcome: PlacedBatch | BaseException
        try:
            outcome = await self._client.call(asked)
        except Exception as error:
            outcome = error
        self._settle(batches, sent, outcome)
        self._room.set()
        self._pump(batches)


def _checked(timestamp_ms: int) -> int:
    if not isinstance(timestamp_ms, int) or not 0 <= timestamp_ms < 2**53:
        raise InvalidInput(f"timestamp_ms must be whole Unix milliseconds, not {timestamp_ms!r}")
    return timestamp_ms
