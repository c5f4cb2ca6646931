"""End a long request when its token is revoked or expires, or when its job's attempt ends."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing
from typing import Final, NamedTuple, TypeVar

from actors.core.store.txn import Txn, exists, with_checks
from actors.core.store.view import View
from actors.errors import Unauthenticated
from jobd.api.routing.principal import Principal, is_valid

T = TypeVar("T")
_LOOK_S: Final = 0.1


class Validity(NamedTuple):
    """Checks again a principal that was admitted earlier. Its methods raise Unauthenticated."""

    view: View
    principal: Principal
    clock: Callable[[], int]

    def check(self) -> None:
        """Check the principal against this node's state."""
        if not is_valid(self.view, self.principal, self.clock()):
            raise Unauthenticated(f"the token {self.principal.token_id} is no longer valid")

    def guard(self, txn: Txn) -> Txn:
        """Return a transaction that conflicts if another node has revoked the token meanwhile."""
        self.check()
        needed = filter(None, (*self.principal.credentials(self.view), self.principal.attempt))
        return with_checks(txn, tuple(map(exists, needed)))

    async def each(self, pieces: AsyncGenerator[T, None]) -> AsyncGenerator[T, None]:
        """Yield the pieces of a response, with a check before each."""
        async with aclosing(pieces):
            async for piece in pieces:
                self.check()
                yield piece

    async def during(self, work: Awaitable[T]) -> T:
        """Return the result of a transfer, or cancel it soon after the token has ended."""
        loop = asyncio.get_running_loop()
        timer: asyncio.TimerHandle

        def look() -> None:
            nonlocal timer
            if is_valid(self.view, self.principal, self.clock()):
                timer = loop.call_later(_LOOK_S, look)
            else:
                scope.reschedule(loop.time())

        timer = loop.call_later(_LOOK_S, look)
        try:
            async with asyncio.timeout(None) as scope:
                return await work
        except TimeoutError:
            self.check()
            raise
        finally:
            timer.cancel()
