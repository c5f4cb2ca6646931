"""Blocking and asyncio consumers, which join a group and yield the records of their partitions."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
from concurrent.futures import Future
from types import TracebackType
from typing import TYPE_CHECKING, Any, Final, Generic, Self, TypeVar

from actors.system.green_threads import start_loop_thread
from jobd.client.async_client import AsyncClient
from jobd.client.groups import StartFrom
from jobd.client.membership import Membership, Terms
from jobd.client.prefetch import Consumed
from jobd.transport.origin import Origin

if TYPE_CHECKING:
    from jobd.client.client import Client


C = TypeVar("C")
T = TypeVar("T")
_BATCH_RECORDS: Final = 1_000
_TURN_S: Final = 0.005  # that a caller who never awaits may keep the loop from the heartbeats


class _Consumer(Generic[C]):
    """The state that both consumers share."""

    def __init__(
        self,
        client: C,
        topic: str,
        group: str,
        *,
        start_from: StartFrom | None = None,
        auto_commit: bool = True,
        timeout_s: float = 10.0,
    ) -> None:
        terms = Terms(topic, group, start_from, auto_commit, timeout_s)
        self._client = self._client_of(client)
        self._membership = Membership(self._client, terms)
        self._origin = Origin("consumer")
        self._prepare()

    def _client_of(self, client: C) -> AsyncClient:
        raise NotImplementedError

    def _prepare(self) -> None:
        raise NotImplementedError

    @property
    def id(self) -> str:
        """The consumer's id in its group."""
        return self._membership.id

    @property
    def partitions(self) -> list[int]:
        """The partitions that the consumer currently reads."""
        return self._membership.partitions


class Consumer(_Consumer["Client"]):
    """A group member for use by one thread. Close it from any thread, or use `with`.

    A new group starts at `start_from`: "earliest", "latest", a timestamp or {partition: offset}.
    Without that, a topic that has records raises Conflict.
    With `auto_commit`, a record counts as processed when you request the next one, or when the
    `with` block ends without an exception. It is then committed in the background. That commits
    unfinished records if your code:

    - catches an exception inside the `with` block. Put the `try` around the block.
    - leaves the loop before it has handled the current record, or partway through a batch from
      `batches()`. Finish the record or the batch first.
    - reads ahead, as `zip(consumer, range(10))` and `pool.map(handle, consumer)` do. Use
      `itertools.islice`, or commit manually.

    A background thread prefetches records and sends heartbeats, however long you take to process a
    record. After `timeout_s` without a heartbeat, other members take over the partitions. Raises
    NotFound if the topic doesn't exist, and Conflict if the group belongs to a stream trigger.
    """

    def _client_of(self, client: Client) -> AsyncClient:
        return AsyncClient._beside(client)

    def _prepare(self) -> None:
        self._lock = threading.RLock()  # a signal's handler may close it
        self._is_closed = False
        self._loop = asyncio.new_event_loop()
        self._thread = start_loop_thread(self._loop.run_forever, "jobd-consumer")
        try:
            self._run(self._membership.join)
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if error is None:
            self._membership.settle()
        self.close()

    def __iter__(self) -> Generator[Consumed, None, None]:
        return self.records()

    def records(self, *, idle_s: float | None = None) -> Generator[Consumed, None, None]:
        """Yield records, in order within each partition, until none arrives for `idle_s`."""
        while records := self._next(1, idle_s):
            yield records[0]

    def batches(
        self, max_records: int = _BATCH_RECORDS, *, idle_s: float | None = None
    ) -> Generator[list[Consumed], None, None]:
        """Yield batches of records, each from one partition, until none arrives for `idle_s`."""
        while records := self._next(_checked(max_records), idle_s):
            yield records

    def commit(self) -> None:
        """Commit all yielded records. Raises Conflict if one of their partitions was lost."""
        self._origin.check()
        if self._is_closed:
            raise RuntimeError("the consumer is closed")
        self._run(self._membership.commit)

    def close(self) -> None:
        """Commit the processed records and leave the group. Any waiting iteration ends."""
        if self._origin.is_inherited:
            return
        with self._lock:
            if self._is_closed:
                return
            self._is_closed = True
        try:
            asyncio.run_coroutine_threadsafe(self._end(), self._loop).result()
        finally:
            self._loop.call_soon_threadsafe(self._loop.stop)
            self._thread.join()
            self._loop.close()

    async def _end(self) -> None:
        try:
            await self._membership.leave()
        finally:
            await self._client.close()

    def _next(self, most: int, idle_s: float | None) -> list[Consumed]:
        self._origin.check()
        while not (records := self._membership.pop(most)):
            if not self._run(lambda: self._membership.take(idle_s)):
                break
        return records

    def _run(self, work: Callable[[], Coroutine[Any, Any, T]]) -> T | None:
        """Run a coroutine on the consumer's loop. Return None if that loop is closed."""
        with self._lock:
            if self._is_closed:
                return None
            future: Future[T] = asyncio.run_coroutine_threadsafe(work(), self._loop)
        try:
            return future.result()
        finally:
            future.cancel()  # after a KeyboardInterrupt


class AsyncConsumer(_Consumer["AsyncClient"]):
    """The asyncio version of `Consumer`, which joins its group in `async with`.

    It sends heartbeats on your event loop, so don't block the loop.
    """

    def _client_of(self, client: AsyncClient) -> AsyncClient:
        return client

    def _prepare(self) -> None:
        self._is_open = False
        self._turn_ends_s = 0.0

    async def __aenter__(self) -> Self:
        self._origin = Origin("consumer")  # until now it could be used in any process
        await self._membership.join()
        self._is_open = True
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if error is None:
            self._membership.settle()
        await self.close()

    def __aiter__(self) -> AsyncGenerator[Consumed, None]:
        return self.records()

    async def records(self, *, idle_s: float | None = None) -> AsyncGenerator[Consumed, None]:
        """Yield records, in order within each partition, until none arrives for `idle_s`."""
        self._check_open()
        while records := await self._next(1, idle_s):
            yield records[0]

    async def batches(
        self, max_records: int = _BATCH_RECORDS, *, idle_s: float | None = None
    ) -> AsyncGenerator[list[Consumed], None]:
        """Yield batches of records, each from one partition, until none arrives for `idle_s`."""
        self._check_open()
        while records := await self._next(_checked(max_records), idle_s):
            yield records

    async def commit(self) -> None:
        """Commit all yielded records. Raises Conflict if one of their partitions was lost."""
        self._check_open()
        await self._membership.commit()

    async def close(self) -> None:
        """Commit the processed records and leave the group. Any waiting iteration ends."""
        if self._is_open and not self._origin.is_inherited:
            self._is_open = False
            await self._membership.leave()

    def _check_open(self) -> None:
        self._origin.check()
        if not self._is_open:
            raise RuntimeError("the consumer is not open: use it within `async with`")

    async def _next(self, most: int, idle_s: float | None) -> list[Consumed]:
        self._origin.check()
        if time.monotonic() > self._turn_ends_s:
            await asyncio.sleep(0)
            self._turn_ends_s = time.monotonic() + _TURN_S
        while not (records := self._membership.pop(most)):
            if not await self._membership.take(idle_s):
                break
        return records


def _checked(max_records: int) -> int:
    if max_records < 1:
        raise ValueError(f"max_records must be 1 or more, not {max_records}")
    return max_records
