"""Keep trying a call while no node responds, for longer than the client itself does."""

from __future__ import annotations

import asyncio
import itertools
import math
import time
from collections.abc import Awaitable, Callable
from typing import Final, TypeVar

from actors.errors import ActorUnavailable, Busy, NodeUnreachable, ReadOnly, Unavailable
from jobd.client.retry import warn_of_absence

T = TypeVar("T")
_PAUSE_S: Final = 0.5


def patiently(call: Callable[[], T], deadline: float = math.inf) -> T:
    """Repeat a call, which must be safe to repeat, until `time.monotonic()` passes the deadline."""
    failures = itertools.count()
    while True:
        try:
            return call()
        except (ActorUnavailable, Unavailable) as error:
            time.sleep(_pause_s(error, next(failures), deadline))


async def patiently_async(call: Callable[[], Awaitable[T]], deadline: float) -> T:
    """Do the same as `patiently`, on an event loop."""
    failures = itertools.count()
    while True:
        try:
            return await call()
        except (ActorUnavailable, Unavailable) as error:
            await asyncio.sleep(_pause_s(error, next(failures), deadline))


def _pause_s(error: ActorUnavailable | Unavailable, earlier: int, deadline: float) -> float:
    """Return the pause before the next try. Raises the error if there will be none."""
    has_responded = isinstance(error, Busy | NodeUnreachable | ReadOnly)
    if has_responded or (left_s := deadline - time.monotonic()) <= 0:
        raise error
    if not earlier:
        warn_of_absence(error)
    return min(_PAUSE_S, left_s)
