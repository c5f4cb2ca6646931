"""The parts that uploads and downloads share: overlapping requests, and reports of progress."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from contextvars import copy_context
from queue import SimpleQueue
from typing import Final, Literal, TypeVar, TypeVarTuple

A = TypeVar("A")
T = TypeVar("T")
Arguments = TypeVarTuple("Arguments")

Phase = Literal["scanning", "reading", "sending", "copying", "receiving"]
Progress = Callable[[Phase, int, int], object]  # receives the bytes done, and the bytes in all

_AT_ONCE: Final = 4  # requests under way; enough to keep the network busy while a node syncs
MANY_AT_ONCE: Final = 16  # for small requests, whose time is that of the round trip


def counting(progress: Progress | None, phase: Phase, total: int) -> Callable[[int], None]:
    """Return a function that adds up numbers of bytes and reports each sum."""
    done = 0

    def add(size_bytes: int) -> None:
        nonlocal done
        done += size_bytes
        if progress is not None:
            progress(phase, min(done, total), total)

    return add


def in_thread(function: Callable[[*Arguments], T], *arguments: *Arguments) -> Future[T]:
    """Call a function in a new thread, with the caller's context variables.

    Unlike those of an executor, the thread doesn't delay the exit of a program after Ctrl-C.
    """

    def run() -> None:
        try:
            future.set_result(function(*arguments))
        except BaseException as error:
            future.set_exception(error)

    future: Future[T] = Future()
    future.set_running_or_notify_cancel()
    threading.Thread(target=copy_context().run, args=(run,), daemon=True).start()
    return future


def overlapped(
    request: Callable[[A], T], arguments: Iterable[A], at_once: int = _AT_ONCE
) -> Iterator[T]:
    """Yield the result of a request for each argument, in order, with a few requests under way."""
    under_way: deque[Future[T]] = deque()
    for argument in arguments:
        under_way.append(in_thread(request, argument))
        if len(under_way) == at_once:
            yield under_way.popleft().result()
    while under_way:
        yield under_way.popleft().result()


def in_any_order(request: Callable[[A], T], arguments: Iterable[A]) -> Iterator[T]:
    """Like `overlapped`, but a slow request doesn't hold up the later requests."""
    finished: SimpleQueue[Future[T]] = SimpleQueue()
    under_way = 0
    for argument in arguments:
        if under_way == _AT_ONCE:
            yield finished.get().result()
        else:
            under_way += 1
        in_thread(request, argument).add_done_callback(finished.put)
    for _ in range(under_way):
        yield finished.get().result()
