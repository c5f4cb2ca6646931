"""The secrets that a node expects other nodes to bring. Each works once, within TUNNEL_TICKET_S."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

from actors import limits
from actors.errors import Unauthenticated, Unavailable
from jobd.tunnel.legs import Leg


class Arrival:
    """The connection that will bring one secret."""

    def __init__(self) -> None:
        loop = asyncio.get_running_loop()
        self.deadline_s = loop.time() + limits.TUNNEL_TICKET_S
        self.released = asyncio.Event()
        self._legs: asyncio.Queue[Leg] = asyncio.Queue(1)

    async def leg(self) -> Leg:
        """Wait for the connection. Raises Unavailable."""
        try:
            async with asyncio.timeout_at(self.deadline_s):
                return await self._legs.get()
        except TimeoutError:
            raise Unavailable(
                f"the other node didn't connect within {limits.TUNNEL_TICKET_S:g} s "
                "(TUNNEL_TICKET_S)"
            ) from None

    async def lend(self, leg: Leg) -> None:
        """Hand the connection over, and return when its user has finished with it."""
        self._legs.put_nowait(leg)
        await self.released.wait()


class Tickets:
    """The secrets that this node expects."""

    def __init__(self) -> None:
        self._expected: dict[str, Arrival] = {}

    @contextmanager
    def expecting(self, secret: str) -> Iterator[Arrival]:
        """Accept a secret during a block. Its connection is closed at the end of the block."""
        arrival = self._expected[secret] = Arrival()
        try:
            yield arrival
        finally:
            self._expected.pop(secret, None)
            arrival.released.set()

    def redeem(self, secret: str) -> Callable[[Leg], Awaitable[None]]:
        """Use a secret up, and return the function that takes its leg. Raises Unauthenticated."""
        arrival = self._expected.pop(secret, None)
        if arrival is None or arrival.deadline_s <= asyncio.get_running_loop().time():
            raise Unauthenticated("the ticket is unknown, has been used or has expired")
        return arrival.lend
