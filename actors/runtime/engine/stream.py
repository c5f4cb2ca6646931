"""The reader's end of a stream: a response of many items, read at the reader's own pace.

Rules:
1. The reader takes at most half of its credit at a time, and returns that credit once it has read
   the items. The producer can use the other half meanwhile.
2. Items are reordered by sequence number, because large and small items use different channels.
3. After the last item, the stream finishes or raises the error that ended it. The reader may close
   it at any time, and the producer is then notified.
4. The host's thread fills the stream. A reader in another thread asks that thread for each batch.
"""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Iterator
from typing import TYPE_CHECKING, Any, Final, Generic, Protocol, TypeVar

from actors.errors import JobdError
from actors.runtime.engine.future import LoopFuture
from actors.runtime.engine.outlet import Outlet

if TYPE_CHECKING:
    from actors.runtime.engine.engine import Engine


T = TypeVar("T")
_NOMINAL_BYTES: Final = 64  # of an item that is neither text nor bytes, in one process


class Upstream(Protocol):
    """The reader's connection to the producer."""

    def grant(self, items: int, size: int) -> None:
        """Give the producer more credit."""

    def cancel(self) -> None:
        """Tell the producer that the reader has closed the stream."""


class Stream(Generic[T]):
    """The items of a response, for one reader.

    Use `async for`, or `for` in a thread without a loop.

    If the stream ends with an error, iterating raises it: the producer's own error, Busy, or
    ActorUnavailable if the producer or the link to it was lost. Close a stream that you don't read
    to its end, with `contextlib.aclosing` or `contextlib.closing`.
    """

    def __init__(self, engine: Engine, items: int, size: int) -> None:
        self.credit = (items, size)
        self.value: Any = None  # what ended it, if that was an answer
        self.outlet = Outlet(engine, self, items, size)
        self.upstream: Upstream = self.outlet
        self._engine = engine
        self._items: deque[tuple[T, int]] = deque()
        self._early: dict[int, tuple[T, int]] = {}  # by number; one before them is on its way
        self._next = 1
        self._owed_items = items  # granted, and not arrived
        self._owed_bytes = size
        self._taken_items = 0
        self._taken_bytes = 0
        self._last: int | None = None  # the number of the last item, when it is known
        self.is_over = False
        self.error: BaseException | None = None  # what ended it, if that was an error
        self._waiting: LoopFuture[None] | None = None
        self.batch: deque[T] = deque()  # the reader's

    # -- the reader

    def __aiter__(self) -> AsyncIterator[T]:
        return self

    async def __anext__(self) -> T:
        while not self.batch:
            arrival = await self._engine.submit(self.next_batch)
            if arrival is None:
                if self.error is not None:
                    raise self.error
                raise StopAsyncIteration
            await arrival
        return self.batch.popleft()

    def __iter__(self) -> Iterator[T]:
        return self

    def __next__(self) -> T:
        while not self.batch:
            arrival = self._engine.on_host(self.next_batch)
            if arrival is None:
                if self.error is not None:
                    raise self.error
                raise StopIteration
            arrival.get()
        return self.batch.popleft()

    async def aclose(self) -> None:
        """Stop reading, and notify the producer."""
        await self._engine.submit(self.stop_reading)

    def close(self) -> None:
        """Stop reading, and notify the producer. You can call this from any thread."""
        self._engine.on_host(self.stop_reading)

    def stop_reading(self) -> None:
        """Stop reading, and notify the producer.

        This and later methods run on the host's thread.
        """
        if not self.is_over:
            self._over(None)
            self.upstream.cancel()
        self._items.clear()
        self.batch.clear()

    def _arrival(self) -> LoopFuture[None]:
        if self._waiting is None:
            self._waiting = LoopFuture()
        return self._waiting

    def next_batch(self) -> LoopFuture[None] | None:
        """Return the last batch's credit to the producer, and take the next batch.

        The result is a future that is done when items are available, or None at the stream's end.
        """
        self._give_back()
        if not self._items:
            return None if self.is_over else self._arrival()
        most_items, most_bytes = (credit // 2 for credit in self.credit)
        while self._items:
            item, size = self._items.popleft()
            self.batch.append(item)
            self._taken_items += 1
            self._taken_bytes += size
            if self._taken_items >= most_items or self._taken_bytes >= most_bytes:
                break
        return _there()

    def _give_back(self) -> None:
        items, size = self._taken_items, self._taken_bytes
        self._taken_items = self._taken_bytes = 0
        if items and not self.is_over:
            self._owed_items += items
            self._owed_bytes += size
            self.upstream.grant(items, size)

    # -- the producer, or the link

    def item(self, number: int, value: Any, size: int | None = None) -> int:
        """Receive an item and return its size in bytes, which is estimated if it isn't given."""
        if size is None:
            is_sized = isinstance(value, bytes | bytearray | str)
            size = len(value) if is_sized else getattr(value, "size_bytes", _NOMINAL_BYTES)
        if self.is_over or number < self._next:
            return size
        if self._owed_items <= 0 or self._owed_bytes <= 0:
            self._over(JobdError("the producer sent more than it was asked for"))
            self.upstream.cancel()
            return size
        self._owed_items -= 1
        self._owed_bytes -= size
        self._early[number] = (value, size)
        while (ready := self._early.pop(self._next, None)) is not None:
            self._items.append(ready)
            self._next += 1
        self._wake()
        self._finish()
        return size

    def end(self, sent: int, value: Any, error: BaseException | None) -> None:
        """Receive the end, which follows `sent` items. Some of those may still be in transit."""
        if self.is_over:
            return
        self.value = value
        self._last, self.error = sent, error
        self._finish()

    def _finish(self) -> None:
        if self._last is not None and self._next > self._last:
            self._over(self.error)

    def _over(self, error: BaseException | None) -> None:
        self.is_over = True
        self.error = error
        self._early.clear()
        self._wake()

    def _wake(self) -> None:
        if self._waiting is not None and (self._items or self.is_over):
            waiting, self._waiting = self._waiting, None
            waiting.set()


def _there() -> LoopFuture[None]:
    future: LoopFuture[None] = LoopFuture()
    future.set()
    return future
