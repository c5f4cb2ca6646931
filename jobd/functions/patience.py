"""Keep trying a call while no node responds, for longer than the client itself does."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from typing import Final, TypeVar

from actors.errors import ActorUnavailable, Busy, NodeUnreachable, ReadOnly, Unavailable
from jobd.client.retry import warn_of_absence

T = TypeVar("T")
_PAUSE_S: Final = 0.5


def patiently(call: Callable[[], T], deadline: float = math.inf) -> T:
    """Repeat a call, which must be safe to repeat, until `time.monotonic()` passes the deadline."""
    has_warned = False
    while True:
        try:
            return call()
        except (Busy, NodeUnreachable, ReadOnly):  # a node has responded
            raise
        except (ActorUnavailable, Unavailable) as error:
            if time.monotonic() >= deadline:
                raise
            if not has_warned:
                warn_of_absence(error)
            has_warned = True
        time.sleep(max(0.0, min(_PAUSE_S, deadline - time.monotonic())))
