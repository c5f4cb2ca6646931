"""`Results`: an iterator over the items that a method yields, read at your own pace.

    for line in log.tail.remote(): ...            # in a plain thread, a REPL, a notebook
    async for line in log.tail.remote(): ...      # in a coroutine, on any loop

The generator runs at most `STREAM_ITEMS` and `STREAM_BYTES` ahead, and stops when the reader is
closed. Use `contextlib.closing` or `aclosing` unless you read to the end. The producer refers only
to the underlying stream, not to the reader, so an abandoned reader is closed as well.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Generic, NoReturn, Self, TypeVar

from actors import limits
from actors.errors import ActorUnavailable
from actors.runtime.engine.engine import Engine
from actors.runtime.engine.stream import Stream
from actors.user.ref import Ref, for_caller
from actors.user.values.packed import Packed
from actors.user.values.packing import unpack

T = TypeVar("T")
Post = Callable[[Callable[[], object]], None]


class Results(Generic[T]):
    """The items of one call. `value` is what the generator returned, once it has ended."""

    def __init__(self, engine: Engine, address: str, on_loop: Post, post: Post) -> None:
        self._stream: Stream[Packed] = Stream(engine, limits.STREAM_ITEMS, limits.STREAM_BYTES)
        self.outlet = self._stream.outlet
        self._batch = self._stream.batch
        self._address = address
        self._on_loop = on_loop
        self._post = post

    @property
    def value(self) -> Any:
        """What the generator returned; None before its end."""
        return None if self._stream.value is None else unpack(self._stream.value)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        while not self._batch:
            if not self._more().get():
                self._raise_end(StopIteration)
        return unpack(self._batch.popleft(), is_last_use=True)  # type: ignore[no-any-return]

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        while not self._batch:
            if not await self._more():
                self._raise_end(StopAsyncIteration)
        return unpack(self._batch.popleft(), is_last_use=True)  # type: ignore[no-any-return]

    def close(self) -> None:
        """Read no more: the generator is closed where it yields."""
        self._on_loop(self._stream.stop_reading)

    async def aclose(self) -> None:
        """Read no more: the generator is closed where it yields."""
        self.close()

    def __del__(self) -> None:
        if not self._stream.is_over:
            # Posted, since the garbage collector may run in the midst of the loop's own work.
            with suppress(RuntimeError, ActorUnavailable):  # the loop has ended, or is the parent's
                self._post(self._stream.stop_reading)

    def __repr__(self) -> str:
        return f"<Results of {self._address}>"

    def _more(self) -> Ref[bool]:
        """Return whether there are more items; they are in the batch then."""
        ref: Ref[bool] = Ref(self._address, 0)
        self._on_loop(partial(_fetch, self._stream, ref))
        return ref

    def _raise_end(self, end: type[Exception]) -> NoReturn:
        error = self._stream.error
        if error is None:
            raise end
        raise for_caller(error, self._address).with_traceback(None)


def _fetch(stream: Stream[Any], ref: Ref[bool]) -> None:
    """Say in a ref whether a stream has more; on the loop's thread."""
    arrival = stream.next_batch()
    if arrival is None:
        ref.set(False)
    elif arrival.done:
        ref.set(True)
    else:
        arrival.add_done_callback(partial(_fetch, stream, ref))
