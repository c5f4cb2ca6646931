"""A leg is one WebSocket of a tunnel. These functions begin and end it, at either of its sides.

- The side that is nearer to the job speaks first, with `Opened` or `Failure`. It reads nothing
  before that.
- A side that ends the tunnel sends `Done` or `Failure` behind its data, and leaves the closing to
  the other side. A slow reader therefore gets all the data.
- If the client's side breaks, the legs toward the job are dropped at once.
"""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from typing import Protocol

from actors.errors import JobdError, Unavailable
from jobd.tunnel.ends import End, splice, unless
from jobd.tunnel.messages import Opened


class Leg(End, Protocol):
    """An end at a WebSocket, which the code that has accepted or dialled it closes."""

    who: str  # how errors refer to the other side

    async def keep_alive(self) -> JobdError:
        """Send pings until the connection is lost, and return that error."""

    async def finish(self, error: JobdError | None = None) -> None:
        """Send the last note, and leave the closing to the other side, so it gets all the data."""


async def serve(near: Leg, opening: AbstractAsyncContextManager[End]) -> None:
    """Open a far end, and connect it to a leg that leads to the client. Errors go to the client."""
    with suppress(JobdError):  # the client is gone
        async with unless(near.keep_alive):
            try:
                async with opening as far:
                    await near.send(Opened())
                    await splice(near, far)
            except JobdError as error:
                await near.finish(error)
            else:
                await near.finish()


@asynccontextmanager
async def opened(far: Leg) -> AsyncIterator[End]:
    """Give a leg that leads to the job, once its far end is connected. Raises JobdError."""
    async with unless(far.keep_alive):
        if not isinstance(await far.receive(), Opened):
            raise Unavailable("the tunnel ended before it was open")
        yield far
        await far.finish()
