"""`LoopFuture`: a response that you can await on the event loop or wait for in another thread.

Pykka's own future blocks the whole event loop when it is awaited. Its `map` and `join` compute
their result inside `get`. Here they compute it as soon as they can, so it can be awaited too.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import sys
import threading
from collections import deque
from collections.abc import Callable, Generator
from typing import Any, ClassVar, Final, TypeVar

import pykka

from actors.errors import AskTimeout

T = TypeVar("T")
M = TypeVar("M")
_FIRST: Final = threading.Lock()


class GetTimeout(AskTimeout, pykka.Timeout):
    """The caller's own time limit has passed, which Pykka's futures report as `Timeout`."""


class LoopFuture(pykka.Future[T]):
    """A value or an error that the host's thread sets once. Later results are ignored."""

    __slots__ = ("_callbacks", "_error", "_value", "bucket", "done")

    _may_block: ClassVar[bool] = False  # whether `_compute` runs in a thread of its own

    def __init__(self) -> None:
        # Pykka's part is left out: it is for get hooks, which this future doesn't have.
        self.done = False
        self.bucket: dict[Any, None] | None = None  # of the deadlines, while it waits there
        self._value: Any = None
        self._error: BaseException | None = None
        self._callbacks: list[Callable[[], object]] | None = None

    def set(self, value: T | None = None) -> None:
        """Answer with a value."""
        self.settle(value, None)

    def fail(self, error: BaseException) -> None:
        """Answer with an error."""
        self.settle(None, error)

    def set_exception(self, exc_info: Any = None) -> None:
        """Answer with an error, as Pykka does: (type, value, traceback), or the current one."""
        error = (exc_info or sys.exc_info())[1]
        self.settle(None, error if error is not None else RuntimeError("no exception"))

    def settle(self, value: Any, error: BaseException | None) -> None:
        """Store the result unless there already is one, and wake the waiters."""
        if self.done:
            return
        self._value = value
        self._error = error
        self.done = True  # after the answer, before the wake-up: see get()
        if self.bucket is not None:
            self.bucket.pop(self, None)
            self.bucket = None
        if self._callbacks is not None:
            callbacks, self._callbacks = self._callbacks, None
            for callback in tuple(callbacks):  # one may be removed meanwhile
                callback()

    def add_done_callback(self, callback: Callable[[], object]) -> None:
        """Call a function in the thread that sets the result, or at once if it is already set.

        The function may be called twice if another thread sets the result at the same moment.
        """
        callbacks = self._callbacks
        if callbacks is None:
            with _FIRST:  # two threads may both be the first
                callbacks = self._callbacks
                if callbacks is None:
                    callbacks = self._callbacks = []
        callbacks.append(callback)
        if self.done:  # published first, then looked again: the answer can't come between unseen
            callback()

    def remove_done_callback(self, callback: Callable[[], object]) -> None:
        """Remove a callback that has not run yet, so that polling doesn't accumulate callbacks."""
        callbacks = self._callbacks
        if callbacks is not None:
            with contextlib.suppress(ValueError):
                callbacks.remove(callback)

    def get(self, *, timeout: float | None = None) -> T:
        """Wait for the result in a thread without an event loop.

        Raises its error, or AskTimeout.
        """
        if not self.done:
            if asyncio._get_running_loop() is not None:
                raise RuntimeError("get() would block the event loop: await the future")
            event = threading.Event()
            self.add_done_callback(event.set)
            try:
                if not event.wait(timeout):
                    raise GetTimeout(f"no response within {timeout} s")
            finally:
                self.remove_done_callback(event.set)
        return self._result()

    def set_get_hook(self, func: Any) -> None:
        """Raise NotImplementedError: only the host sets the result, so `get` computes nothing."""
        raise NotImplementedError("a LoopFuture has no get hook")

    def map(self, func: Callable[[T], M]) -> LoopFuture[M]:
        """Return a future of `func(value)`. It fails if this future or the function does."""
        return self._then((self,), lambda: func(self._result()))

    def filter(self, func: Callable[[Any], object]) -> LoopFuture[Any]:
        """Return a future of the list of the value's items for which `func` is true."""
        return self.map(lambda items: list(filter(func, items)))  # type: ignore[call-overload]

    def reduce(self, func: Callable[[Any, Any], Any], *args: Any) -> LoopFuture[Any]:
        """Return a future of `functools.reduce(func, value, *args)`."""
        return self.map(lambda items: functools.reduce(func, items, *args))  # type: ignore[call-overload]

    def join(self, *futures: pykka.Future[Any]) -> LoopFuture[Any]:
        """Return a future of the list of all values, or of the first error in that order."""
        for other in futures:
            if not isinstance(other, pykka.Future if self._may_block else LoopFuture):
                raise TypeError(f"expected a future, but got {other!r}")
        joined = (self, *futures)
        awaited = tuple(each for each in joined if isinstance(each, LoopFuture))
        return self._then(awaited, lambda: [each.get() for each in joined])

    def _then(self, awaited: tuple[LoopFuture[Any], ...], call: Callable[[], M]) -> LoopFuture[M]:
        """Return a future of a call that is made once these futures are done, or one has failed."""
        derived: LoopFuture[M] = self._derived()

        def go_on(places: deque[int]) -> None:
            try:
                begin = places.pop()
            except IndexError:  # the callback was called twice
                return
            for place in range(begin, len(awaited)):
                if not awaited[place].done:
                    awaited[place].add_done_callback(functools.partial(go_on, deque([place])))
                    return
                if awaited[place]._error is not None:
                    break
            derived._compute(call)

        go_on(deque([0]))
        return derived

    def _derived(self) -> LoopFuture[Any]:
        return LoopFuture()

    def _compute(self, call: Callable[[], T]) -> None:
        self._settle_with(call)

    def _settle_with(self, call: Callable[[], T]) -> None:
        try:
            value = call()
        except BaseException as error:
            self.fail(error)
        else:
            self.set(value)

    def __await__(self) -> Generator[Any, None, T]:
        if not self.done:
            loop = asyncio.get_running_loop()
            waiter = loop.create_future()
            wake = functools.partial(_wake, loop, waiter)
            self.add_done_callback(wake)
            try:
                yield from waiter
            finally:
                self.remove_done_callback(wake)
        return self._result()

    __iter__ = __await__

    def _result(self) -> T:
        if self._error is not None:
            raise self._error
        return self._value  # type: ignore[no-any-return]


def _wake(loop: asyncio.AbstractEventLoop, waiter: asyncio.Future[None]) -> None:
    if asyncio._get_running_loop() is loop:
        _finish(waiter)
    else:
        loop.call_soon_threadsafe(_finish, waiter)


def _finish(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():  # its task may have been cancelled
        waiter.set_result(None)
