"""Run jobctl's blocking client for one call: on its own thread, and with a deadline."""

from __future__ import annotations

import asyncio
import os
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, TypeVar

from actors import limits
from jobd.cli.base.client import Client
from jobd.cli.base.failure import Failure
from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation
from jobd.client.retry import Retry
from jobd.discovery.choice import Given, discover
from jobd.files.transfer import in_thread

if TYPE_CHECKING:
    from jobd.client.json_views import PageJson, SessionJson


_T = TypeVar("_T")
_SENDING_S: Final = 0.5  # of a call's time, kept for its response
MAY_HOLD: Final = "A request to start or cancel may have taken effect; check before you repeat it."


class ToolCall(Session):
    """One call. It looks up the node and the token afresh, since either may have changed."""

    def __init__(self, given: Given, step_s: float) -> None:
        super().__init__(given)
        self.began_s = time.monotonic()
        self.step_s = step_s
        self.is_over = False

    @cached_property
    def client(self) -> Client:
        """The node's API."""
        return _CallClient(self)

    @cached_property
    def token(self) -> SessionJson:
        """The token's name, scopes, grants and expiry."""
        return self.client.call(Ops.get_session())

    @property
    def is_narrow(self) -> bool:
        """Whether the token has grants instead of scopes."""
        return bool(self.token["only"])

    def items(self, listed: Operation[PageJson[_T]]) -> Iterator[_T]:
        """Yield the items of a list, page by page."""
        while True:
            page = self.client.call(listed)
            yield from page["items"]
            if not page["next_cursor"]:
                return
            listed = listed.with_query(cursor=page["next_cursor"])


class _CallClient(Client):
    """Sends nothing after its call was cancelled or has timed out."""

    def __init__(self, call: ToolCall) -> None:
        super().__init__(lambda: discover(call.given, os.environ), timeout_s=call.step_s)
        self._call = call

    @contextmanager
    def _connection(self, place: str, retry: Retry) -> Iterator[Any]:
        self._check()
        with super()._connection(place, retry) as connection:
            self._check()
            yield connection

    def _check(self) -> None:
        if self._call.is_over:
            raise Failure("the call is over")


class Calls:
    """The calls in progress. Their threads are daemons, so that none delays the exit."""

    def __init__(self, given: Given) -> None:
        self._given = given
        self._places = threading.Semaphore(limits.MCP_CALLS)

    async def run(self, work: Callable[[ToolCall], _T], step_s: float = limits.MCP_CALL_S) -> _T:
        """Return the result of the work. `step_s` bounds each step of a request. Raises Failure."""
        if not self._places.acquire(blocking=False):
            raise Failure(
                f"{limits.MCP_CALLS} calls are already in progress",
                remedy="Try again when one has finished.",
            )
        call = ToolCall(self._given, step_s)
        result = in_thread(work, call)
        result.add_done_callback(lambda _: self._places.release())
        try:
            async with asyncio.timeout(limits.MCP_CALL_S - _SENDING_S):
                return await asyncio.wrap_future(result)
        except TimeoutError:
            raise Failure(
                f"the cluster didn't respond within {limits.MCP_CALL_S} s",
                remedy=f"Try again later. {MAY_HOLD}",
            ) from None
        finally:
            call.is_over = True
