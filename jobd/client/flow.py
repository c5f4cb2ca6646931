"""Calls that need several operations, written once for the blocking and asyncio clients.

A flow is a generator that yields operations and is sent their results. Its return value is the
call's result. A flow that lists things also yields its items, either in batches or as a stream.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Container, Generator, Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol, TypeAlias, TypeVar

from actors.errors import AskTimeout, JobdError
from jobd.client.lost_data import missing_history
from jobd.client.operation import ItemStream, Operation
from jobd.notices import report

if TYPE_CHECKING:
    from jobd.api.views.page import Page
    from jobd.client.json_views import PageJson

T = TypeVar("T")


class Call(Protocol):
    """Performs an operation, from any thread."""

    def __call__(self, asked: Operation[T], /) -> T:
        """Return the operation's value."""


class Work(NamedTuple):
    """A step of a flow that blocks, such as a transfer of files. asyncio runs it in a thread."""

    run: Callable[[Call], Any]


Flow: TypeAlias = Generator[Operation[Any] | Work, Any, T]
Items: TypeAlias = Generator[Operation[Any] | ItemStream | Sequence[T], Any, None]

_PAGE: Final = 100  # items asked for at once
_WAIT_S: Final = 30.0  # of one long poll; the node's own bound is above


class _Stateful(Protocol):
    @property
    def id(self) -> str: ...

    @property
    def state(self) -> str: ...


S = TypeVar("S", bound=_Stateful)


def run_flow(flow: Operation[T] | Flow[T], call: Call) -> T:
    """Perform one operation or several, in the caller's thread."""
    value: T
    if isinstance(flow, Operation):
        value = call(flow)
        return value
    try:
        step = next(flow)
        while True:
            try:
                answer = step.run(call) if isinstance(step, Work) else call(step)
            except BaseException as error:
                step = flow.throw(error)
            else:
                step = flow.send(answer)
    except StopIteration as done:
        value = done.value
        return value


def run_items(
    flow: Items[T], call: Call, follow: Callable[[ItemStream], Iterable[T]]
) -> Generator[T, None, None]:
    """Yield what a list or a stream has, in the caller's thread."""
    answer: Any = None
    while True:
        try:
            step = flow.throw(answer) if isinstance(answer, JobdError) else flow.send(answer)
        except StopIteration:
            return
        answer = None
        try:
            if isinstance(step, Operation):
                answer = call(step)
            else:
                yield from follow(step) if isinstance(step, ItemStream) else step
        except JobdError as error:
            answer = error


def pages(listed: Operation[Any], page: type[Page[T]], *, limit: int | None = None) -> Items[T]:
    """List what an operation answers with, page by page, up to `limit` items."""
    cursor, left = None, limit
    while left is None or left > 0:
        size = _PAGE if left is None else min(left, _PAGE)
        found: Page[T] = yield listed.with_query(cursor=cursor, limit=size).into(page)
        if getattr(found, "partial", False):
            report(missing_history("item"))
        yield found.items
        cursor = found.next_cursor
        if cursor is None:
            return
        if left is not None:
            left -= len(found.items)


def all_items(listed: Operation[PageJson[T]]) -> Flow[list[T]]:
    """Return the JSON of the items on all pages of a list."""
    items: list[T] = []
    cursor = None
    while True:
        page: PageJson[T] = yield listed.with_query(cursor=cursor)
        items += page["items"]
        if not (cursor := page["next_cursor"]):
            return items


class WaitTimeout(AskTimeout, TimeoutError):
    """The caller's own time limit has passed, which Python's futures report as TimeoutError."""


def until(
    states: Container[str],
    get: Operation[S],
    noun: str,
    timeout_s: float | None,
    remedy: str = "",
) -> Flow[S]:
    """Wait until something is in one of these states. Raises AskTimeout."""
    deadline = math.inf if timeout_s is None else time.monotonic() + timeout_s
    while True:
        left_s = max(0.0, deadline - time.monotonic())
        poll = get.waiting(min(_WAIT_S, left_s))
        found: S = yield poll._replace(deadline=deadline, awaits_end=True)
        if found.state in states:
            return found
        if time.monotonic() >= deadline:
            raise WaitTimeout(
                f"{noun} {found.id} is still {found.state} after {timeout_s:g} s", remedy=remedy
            )
