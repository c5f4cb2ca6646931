"""`Ref`: the future result of a call. You can wait for it in any thread or event loop.

    ref = counter.add.remote(5)
    ref.get(timeout=2)          # in a plain thread, a REPL, a notebook
    await ref                   # in a coroutine

You can pass a ref as an argument to another call, which is sent once the ref has its value.
`map`, `filter`, `reduce` and `join` return refs too. Their functions may block, because each runs
in a thread of its own.
"""

from __future__ import annotations

import contextlib
import time
from _thread import allocate_lock
from collections import deque
from collections.abc import Callable, Sequence, Sized
from concurrent.futures import Future, InvalidStateError
from functools import partial
from threading import Thread, get_ident
from typing import TYPE_CHECKING, Any, Final, TypeVar

from actors.errors import ActorDied, DeadLetter, JobdError, TaskError, TooLarge
from actors.runtime.codec.envelope import encode_error
from actors.runtime.engine.future import GetTimeout, LoopFuture
from actors.user.task_error import as_raised_here, task_error
from actors.user.unread import Unread
from actors.user.values.packed import Packed
from actors.user.values.packing import pack, resolved, unpack

if TYPE_CHECKING:
    import pykka

T = TypeVar("T")
M = TypeVar("M")
_INTERESTED: Final[set[_Gate]] = set()  # who wants to know at once when a ref fails


class RefTimeout(GetTimeout, TimeoutError):
    """The time limit of a wait for a ref has passed."""


class Ref(LoopFuture[T]):
    """The future result of one call: a value or an error."""

    __slots__ = ("_unread", "address", "call")

    # The actor loop's thread: blocking it would block the answer, too.
    loop_thread = 0
    _may_block = True

    def __init__(self, address: str, call: int) -> None:
        # All of LoopFuture's own, without the call: there is a ref for each call.
        self.done = False
        self.bucket = None
        self._value = None
        self._error = None
        self._callbacks = None
        self.address = address
        self.call = call
        self._unread: Unread | None = None

    @classmethod
    def of_call(cls, call: Callable[[], T]) -> Ref[T]:
        """Return the result of a function that runs in a thread of its own."""
        (ref := cls("", 0))._compute(call)
        return ref

    def __repr__(self) -> str:
        state = "pending" if not self.done else "failed" if self._error else "done"
        return f"<Ref {self.call} of {self.address}: {state}>"

    def fail(self, error: BaseException) -> None:
        """Complete the ref with an error."""
        if not self.done:
            self._unread = Unread(error)
        super().fail(error)
        for gate in tuple(_INTERESTED):
            gate.open()

    def get(self, *, timeout: float | None = None) -> T:
        """Wait for the call and return its value.

        Raises AskTimeout after `timeout` seconds, in which case the call continues. Raises
        TaskError if the method raised an exception, and otherwise ActorDied, ActorUnavailable
        or Cancelled. Each call returns a new copy of the value.
        """
        if not self.done:
            gate = _Gate(timeout)
            self.add_done_callback(gate.open)
            try:
                while not self.done:
                    gate.wait()
            finally:
                self.remove_done_callback(gate.open)
        return self._result()

    def failure(self) -> BaseException | None:
        """Read the call's error, which is None if it succeeded or isn't done."""
        if self._unread is not None:
            self._unread.read()
        return self._error

    def value(self) -> T | None:
        """Return the call's value, or None if it failed or isn't done."""
        return self._result() if self.done and self._error is None else None

    def future(self) -> Future[T]:
        """Return the result as a future for `concurrent.futures`."""
        future: Future[T] = Future()
        future.set_running_or_notify_cancel()

        def finish() -> None:
            with contextlib.suppress(InvalidStateError):  # a callback may be called twice
                try:
                    future.set_result(self._result())
                except Exception as error:
                    future.set_exception(error)

        self.add_done_callback(finish)
        return future

    def _split(self, count: int) -> list[Ref[Any]]:
        """Return a ref for each part of a result."""

        def part(at: int, parts: Any) -> Any:
            if not isinstance(parts, Sized) or len(parts) != count:
                raise ValueError(f"num_returns is {count}, but the result has no {count} parts")
            return list(parts)[at]  # type: ignore[call-overload]

        return [self.map(partial(part, at)) for at in range(count)]

    def _as_ref(self) -> Ref[T]:
        """Mark the objects that stand for a future value. A job's call has this method too."""
        return self

    def _packed(self) -> Packed | bytes:
        """Return the value of a ref that is done, or its encoded error."""
        error = self.failure()
        if error is None:
            try:
                is_packed = self._value.__class__ is Packed
                return self._value if is_packed else resolved(pack(self._value, "a ref's value"))
            except (TypeError, TooLarge) as refusal:
                error = refusal
        is_known = type(error).__module__ == JobdError.__module__ or isinstance(error, TaskError)
        return bytes(encode_error(error if is_known else task_error(error, self.address)))

    if TYPE_CHECKING:

        def map(self, func: Callable[[T], M]) -> Ref[M]: ...  # noqa: D102

        def filter(self, func: Callable[[Any], object]) -> Ref[Any]: ...  # noqa: D102

        def reduce(self, func: Callable[[Any, Any], Any], *args: Any) -> Ref[Any]: ...  # noqa: D102

        def join(self, *futures: pykka.Future[Any]) -> Ref[Any]: ...  # noqa: D102

    def _derived(self) -> Ref[Any]:
        return Ref(self.address, self.call)  # so cancelling it cancels the call

    def _compute(self, call: Callable[[], T]) -> None:
        try:
            Thread(target=self._settle_with, args=(call,), name="ref", daemon=True).start()
        except RuntimeError as error:  # the process has too many threads, or is exiting
            self.fail(error)

    def _result(self) -> T:
        if self._error is not None:
            error = self._error = for_caller(self.failure() or self._error, self.address)
            raise error.with_traceback(None)
        value = self._value
        return unpack(value) if value.__class__ is Packed else value  # type: ignore[no-any-return]


def for_caller(error: BaseException, address: str) -> BaseException:
    """Return the exception that the caller of an actor gets for a failed call or stream."""
    if error.__class__ is TaskError:
        return as_raised_here(error)
    if error.__class__ is DeadLetter:  # addresses are never used again
        death = ActorDied(f"{address} no longer exists: {error}")
        death.reason = "its process has ended"
        return death
    return error


class _Gate:
    """Wakes one waiting thread. A spurious wake-up only costs the thread another check."""

    def __init__(self, timeout_s: float | None) -> None:
        refuse_on_the_loop("waiting for a ref")
        self._timeout_s = timeout_s
        self._end_s = time.monotonic() + timeout_s if timeout_s is not None else 0.0
        self._lock = allocate_lock()
        self._lock.acquire()

    def open(self) -> None:
        """Wake the thread, so that it checks again."""
        with contextlib.suppress(RuntimeError):  # it is open already
            self._lock.release()

    def wait(self) -> None:
        """Wait until it is opened. Raises AskTimeout."""
        left_s = -1.0
        if self._timeout_s is not None:
            left_s = max(0.0, self._end_s - time.monotonic())
        if not self._lock.acquire(timeout=left_s):
            raise RefTimeout(f"no response within {self._timeout_s} s")


def wait_for_all(refs: Sequence[Ref[Any]], timeout_s: float | None) -> None:
    """Wait until all refs are done, or one has failed. Raises AskTimeout.

    Results mostly arrive in the order of the calls, so waiting for the last ref avoids a wake-up
    for each call.
    """
    gate = _Gate(timeout_s)
    awaited: Ref[Any] | None = None
    _INTERESTED.add(gate)
    try:
        while (last := next((ref for ref in reversed(refs) if not ref.done), None)) is not None:
            if any(ref._error is not None for ref in refs):
                return
            if last is not awaited:
                awaited = last
                last.add_done_callback(gate.open)
            gate.wait()
    finally:
        _INTERESTED.discard(gate)
        if awaited is not None:
            awaited.remove_done_callback(gate.open)


def wait_for_some(refs: Sequence[Ref[Any]], needed: int, timeout_s: float | None) -> None:
    """Wait until a given number of refs are done. Raises AskTimeout."""
    pending = [ref for ref in refs if not ref.done]
    if (missing := needed - (len(refs) - len(pending))) <= 0:
        return
    gate = _Gate(timeout_s)
    came: deque[None] = deque()  # its append is atomic, unlike a count

    def note() -> None:
        came.append(None)
        if len(came) >= missing:
            gate.open()

    for ref in pending:
        ref.add_done_callback(note)
    try:
        while sum(ref.done for ref in refs) < needed:
            gate.wait()
    finally:
        for ref in pending:
            ref.remove_done_callback(note)


def awaited(packed: Packed) -> Packed:
    """Wait for the refs in a value, and return it with their outcomes inside."""
    wait_for_some(packed.refs, len(packed.refs), None)
    return resolved(packed)


def refuse_on_the_loop(what: str) -> None:
    """Raise RuntimeError in the actor loop's own thread, which must never block."""
    if get_ident() == Ref.loop_thread:
        raise RuntimeError(f"{what} would block the actor loop: await it in an async method")
