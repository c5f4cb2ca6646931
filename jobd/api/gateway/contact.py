"""Track whether this node can reach a quorum, and fail waiting requests when it can't.

Rules of this file:
1. A node that is the only voter always has a quorum, so its waits are never cut short.
2. A request that waits for a quorum fails within `LOOK_S` of the node being cut off, instead of at
   its deadline. Writes already submitted have an unknown outcome, and later writes are rejected.
3. A stream on a node that is cut off sends the items that the node has, and then ends. If it stayed
   silent, the cluster would look idle.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from typing import Any, Final, TypeVar

from actors.core.cluster.peers import Peers
from actors.errors import AskTimeout, NoQuorum
from actors.runtime import Clock, LoopFuture

LOOK_S: Final = 0.5
_IDLE_LOOKS: Final = 3  # a stream that has nothing for so long is waiting, not reading

T = TypeVar("T")


class Contact:
    """A node counts as cut off once it has heard no majority for `failure_timeout_ms`."""

    def __init__(self, peers: Peers, clock: Clock, failure_timeout_ms: int) -> None:
        self._peers = peers
        self._clock = clock
        self._failure_timeout_ms = failure_timeout_ms
        self._waiting: dict[LoopFuture[Any], None] = {}  # in order, so that a simulation repeats
        self._streams: set[asyncio.Timeout] = set()  # that wait for their next items
        self._look: asyncio.TimerHandle | None = None

    def heard_ms(self, node: str) -> int | None:
        """How long ago a node was heard, None when it was not."""
        return self._peers.heard_ms(node, self._now_ms())

    @property
    def isolated_ms(self) -> int:
        """For how long this node has heard no majority, 0 while it does."""
        return self._peers.isolated_ms(self._now_ms()) if self._peers.is_isolated else 0

    @property
    def is_there(self) -> bool:
        """Whether it hears a majority now; one that has just started has heard nobody yet."""
        return self._peers.in_contact and not self.isolated_ms

    @property
    def is_cut_off(self) -> bool:
        """Whether it has been so for the failure timeout."""
        return self.isolated_ms >= self._failure_timeout_ms

    def _now_ms(self) -> int:
        return int(self._clock.monotonic_s() * 1000)

    def check(self, what: str) -> None:
        """Refuse what a majority is needed for. Raises NoQuorum while the node is cut off."""
        if self.is_cut_off:
            raise self._no_quorum(what)

    def _no_quorum(self, what: str) -> NoQuorum:
        return NoQuorum(
            "this node has had no contact with a majority of the voters for "
            f"{self.isolated_ms // 1000} s: {what}",
            remedy="try another node, or retry when the other nodes are back",
        )

    async def answer(self, future: LoopFuture[T]) -> T:
        """Wait for an answer. Raises AskTimeout as soon as the node is cut off."""
        if future.done or self._peers.voters() == (self._peers.node,):
            return await future
        self._waiting[future] = None
        self._look_soon()
        try:
            return await future
        finally:
            self._waiting.pop(future, None)

    async def next_items(self, items: Awaitable[T]) -> T:
        """Wait for a stream's next items. Raises NoQuorum if none come to a cut-off node."""
        if self._peers.voters() == (self._peers.node,):
            return await items
        patience = asyncio.timeout(None)
        try:
            async with patience:
                self._streams.add(patience)
                self._look_soon()
                return await items
        except TimeoutError:
            if patience.expired():
                raise self._no_quorum(
                    "the stream is closing because no new events can arrive"
                ) from None
            raise
        finally:
            self._streams.discard(patience)

    def _look_soon(self) -> None:
        if self._look is None:
            self._look = asyncio.get_running_loop().call_later(LOOK_S, self._look_again)

    def _look_again(self) -> None:
        self._look = None
        if self.is_cut_off:
            for future in list(self._waiting):
                future.fail(AskTimeout("a majority of the voters is not responding"))
            end_s = asyncio.get_running_loop().time() + _IDLE_LOOKS * LOOK_S
            while self._streams:
                self._streams.pop().reschedule(end_s)
        elif self._waiting or self._streams:
            self._look_soon()
