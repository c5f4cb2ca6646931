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
_Errors = tuple[type[Unavailable], ...]
_REFUSALS: Final[_Errors] = (Busy, NodeUnreachable, ReadOnly)


def patiently(call: Callable[[], T], deadline: float = math.inf, final: _Errors = _REFUSALS) -> T:
    """Repeat a call, which must be safe to repeat, until `time.monotonic()` passes the deadline.

    The `final` errors are raised at once.
    """
    failures = itertools.count()
    while True:
        try:
            return call()
        except (ActorUnavailable, Unavailable) as error:
            time.sleep(_pause_s(error, next(failures), deadline, final))


async def patiently_async(call: Callable[[], Awaitable[T]], deadline: float) -> T:
    """Do the same as `patiently`, on an event loop."""
    failures = itertools.count()
    while True:
        try:
            return await call()
        except (ActorUnavailable, Unavailable) as error:
            await asyncio.sleep(_pause_s(error, next(failures), deadline, _REFUSALS))


def _pause_s(
    error: ActorUnavailable | Unavailable, earlier: int, deadline: float, final: _Errors
) -> float:
    """Return the pause before the next try. Raises the error if there will be none."""
    if isinstance(error, final) or (left_s := deadline - time.monotonic()) <= 0:
        raise error
    if not earlier:
        warn_of_absence(error)
    return min(_PAUSE_S, left_s)
