"""`ActorPool`: spreads calls over several actors, so that each actor has one call at a time.

    pool = actors.ActorPool([Model.remote(), Model.remote()])
    labels = list(pool.map(lambda model, image: model.classify.remote(image), images))

The pool has no thread. It hands out work whenever its caller submits a value or waits for a result.
"""

from __future__ import annotations

import time
from collections import OrderedDict, deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any, TypeVar

from actors.errors import AskTimeout, InvalidInput
from actors.user.handle import ActorHandle
from actors.user.ref import Ref, RefTimeout, wait_for_some

T = TypeVar("T")
V = TypeVar("V")


class _Batch:
    """The tasks whose results one reader hasn't taken yet."""

    def __init__(self) -> None:
        self.unread: OrderedDict[_Task, None] = OrderedDict()  # in the order of submission
        self.finished: OrderedDict[_Task, Ref[Any]] = OrderedDict()

    def take(self, *, in_order: bool) -> Ref[Any] | None:
        """Remove the next result, if it is there."""
        task = next(iter(self.unread if in_order else self.finished), None)
        if task is None or task not in self.finished:
            return None
        del self.unread[task]
        return self.finished.pop(task)


class _Task:
    __slots__ = ("batch", "function", "value")

    def __init__(self, function: Callable[..., Any], value: Any, batch: _Batch) -> None:
        self.function = function
        self.value = value
        self.batch = batch

    def start(self, actor: ActorHandle) -> Ref[Any]:
        """Make the call. An error in making it becomes the task's result."""
        try:
            ref = self.function(actor, self.value)
            if not isinstance(ref, Ref):
                raise TypeError(f"the pool's function must return the Ref of a call, not {ref!r}")
        except Exception as error:
            ref = Ref(actor._address, 0)
            ref.fail(error)
        self.value = None
        return ref


class ActorPool:
    """A group of actors, in any processes. Use a pool from one thread at a time.

    Each method takes a `function(actor, value)` that makes one call and returns its Ref. Raises
    InvalidInput without actors.
    """

    def __init__(self, actors: Iterable[ActorHandle]) -> None:
        self._idle = deque(actors)
        if not self._idle:
            raise InvalidInput("a pool needs at least one actor")
        self._waiting: deque[_Task] = deque()
        self._running: dict[_Task, tuple[ActorHandle, Ref[Any]]] = {}
        self._submitted = _Batch()

    def map(self, function: Callable[[ActorHandle, V], Ref[T]], values: Iterable[V]) -> Iterator[T]:
        """Make a call for each value, and yield the results in the order of the values."""
        return self._results(self._add(function, values, _Batch()), in_order=True)

    def map_unordered(
        self, function: Callable[[ActorHandle, V], Ref[T]], values: Iterable[V]
    ) -> Iterator[T]:
        """Make a call for each value, and yield the results as they arrive."""
        return self._results(self._add(function, values, _Batch()), in_order=False)

    def submit(self, function: Callable[[ActorHandle, V], Ref[Any]], value: V) -> None:
        """Make one call as soon as an actor is free. `get_next` returns its result."""
        self._add(function, (value,), self._submitted)

    def has_next(self) -> bool:
        """Return whether a submitted call's result hasn't been taken yet."""
        return bool(self._submitted.unread)

    def get_next(self, timeout: float | None = None) -> Any:
        """Wait for the oldest submitted call, and return its value or raise its error.

        Raises StopIteration if there is none, and AskTimeout after `timeout` seconds, in which case
        the call stays the next one.
        """
        return self._next(self._submitted, timeout, in_order=True).get()

    def get_next_unordered(self, timeout: float | None = None) -> Any:
        """Like `get_next`, for whichever submitted call finishes first."""
        return self._next(self._submitted, timeout, in_order=False).get()

    def has_free(self) -> bool:
        """Return whether an actor is idle."""
        self._hand_out()
        return bool(self._idle)

    def pop_idle(self) -> ActorHandle | None:
        """Remove an idle actor from the pool and return it, or return None."""
        return self._idle.pop() if self.has_free() else None

    def push(self, actor: ActorHandle) -> None:
        """Add an actor to the pool."""
        self._idle.append(actor)
        self._hand_out()

    def _add(self, function: Callable[..., Any], values: Iterable[Any], batch: _Batch) -> _Batch:
        for task in [_Task(function, value, batch) for value in values]:
            batch.unread[task] = None
            self._waiting.append(task)
        self._hand_out()
        return batch

    def _results(self, batch: _Batch, *, in_order: bool) -> Iterator[Any]:
        try:
            while batch.unread:
                yield self._next(batch, None, in_order=in_order).get()
        finally:  # after an error or a `break`, nobody can read the remaining results
            self._waiting = deque(task for task in self._waiting if task.batch is not batch)

    def _next(self, batch: _Batch, timeout_s: float | None, *, in_order: bool) -> Ref[Any]:
        if not batch.unread:
            raise StopIteration("the pool has no submitted call left")
        began_s = time.monotonic()
        while True:
            self._hand_out()
            if (ref := batch.take(in_order=in_order)) is not None:
                return ref
            if not self._running:
                raise InvalidInput("the pool has no actor left", remedy="Add one with `push`.")
            left_s = None if timeout_s is None else began_s + timeout_s - time.monotonic()
            try:
                wait_for_some([ref for _, ref in self._running.values()], 1, left_s)
            except AskTimeout:
                raise RefTimeout(f"the pool has no result after {timeout_s} s") from None

    def _hand_out(self) -> None:
        """Note the calls that have finished, and give each free actor its next call."""
        for task, (actor, ref) in list(self._running.items()):
            if ref.done:
                del self._running[task]
                task.batch.finished[task] = ref
                self._idle.append(actor)
        while self._idle and self._waiting:
            task, actor = self._waiting.popleft(), self._idle.popleft()
            self._running[task] = (actor, task.start(actor))
