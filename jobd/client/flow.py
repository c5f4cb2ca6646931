"""Calls that need several operations, written once for the blocking and asyncio clients.

A flow is a generator that yields operations and is sent their results. Its return value is the
call's result. A flow that lists things also yields its items, either in batches or as a stream.
"""

from __future__ import annotations

import logging
import math
import secrets
import time
from collections.abc import Callable, Container, Generator, Mapping, Sequence
from typing import Any, Final, NamedTuple, Protocol, TypeAlias, TypeVar

from msgspec.structs import replace

from actors.errors import AskTimeout, InvalidInput
from actors.model.ids import make_id
from jobd.api.views.page import Page
from jobd.client.follow import Follow
from jobd.client.operation import Operation, read, reads_as

_log: Final = logging.getLogger("jobd.client")
T = TypeVar("T")
Call: TypeAlias = Callable[[Operation[Any]], Any]  # performs an operation, from any thread


class Work(NamedTuple):
    """A step of a flow that blocks, such as a transfer of files. asyncio runs it in a thread."""

    run: Callable[[Call], Any]


Flow: TypeAlias = Generator[Operation[Any] | Work, Any, T]
Items: TypeAlias = Generator[Operation[Any] | Follow | Sequence[T], Any, None]

_PAGE: Final = 100  # items asked for at once
_WAIT_S: Final = 30.0  # of one long poll; the node's own bound is above


class _Stateful(Protocol):
    @property
    def id(self) -> str: ...

    @property
    def state(self) -> str: ...


S = TypeVar("S", bound=_Stateful)


def mint_key(given: str | None = None) -> str:
    """Return the caller's idempotency key, or a new one; in the form of an id, it is the job's.

    Raises InvalidInput for an empty one: with a new one in its place, a repeat would happen twice.
    """
    if given is not None:
        if not given:
            raise InvalidInput("the idempotency key is empty")
        return given
    return make_id(time.time_ns() // 1_000_000, secrets.randbits(80))


def pages(
    name: str,
    page: type[Page[T]],
    *,
    params: Mapping[str, str] | None = None,
    query: Mapping[str, Any] | None = None,
    limit: int | None = None,
) -> Items[T]:
    """List what an operation answers with, page by page, up to `limit` items."""
    cursor, left = None, limit
    while left is None or left > 0:
        size = _PAGE if left is None else min(left, _PAGE)
        asked = {**(query or {}), "cursor": cursor, "limit": size}
        found: Page[T] = yield read(name, reads_as(page), params=params, query=asked)
        if getattr(found, "partial", False):
            _log.warning("%s: the history is not responding, so items may be missing or late", name)
        yield found.items
        cursor = found.next_cursor
        if cursor is None:
            return
        if left is not None:
            left -= len(found.items)


def until(
    states: Container[str],
    ask: Callable[[float], Operation[S]],
    noun: str,
    timeout_s: float | None,
    remedy: str = "",
) -> Flow[S]:
    """Wait until something is in one of these states; `ask` takes how long the node may wait.

    Raises AskTimeout when the time is over.
    """
    deadline = math.inf if timeout_s is None else time.monotonic() + timeout_s
    while True:
        left_s = max(0.0, deadline - time.monotonic())
        found: S = yield replace(ask(min(_WAIT_S, left_s)), deadline=deadline, awaits_end=True)
        if found.state in states:
            return found
        if time.monotonic() >= deadline:
            raise AskTimeout(
                f"{noun} {found.id} is still {found.state} after {timeout_s:g} s", remedy=remedy
            )
