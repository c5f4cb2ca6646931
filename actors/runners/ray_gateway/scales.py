"""Compare the jobs that had to stop on the same machine, to find the one that used its memory."""

from __future__ import annotations

import time
from collections import deque

from actors.core.supervisor.pools.ray_memory import Weighing, Weight, is_to_blame
from actors.limits import POOL_SLOTS
from actors.runners.ray_gateway.wire import Message


class Scales:
    """Remembers the latest weights that keepers have reported, even of forgotten attempts."""

    def __init__(self) -> None:
        self._recent: deque[tuple[str, Weighing]] = deque(maxlen=POOL_SLOTS)

    def note(self, key: str, message: Message) -> None:
        """Take the message `weighed` of an attempt's keeper."""
        weight = Weight(*message["weight"])
        self._recent.append((key, Weighing(message["machine"], time.monotonic(), weight)))

    def blames(self, key: str) -> bool | None:
        """Return whether an attempt was the largest, or None if its keeper hasn't reported."""
        weighings = dict(self._recent)
        return is_to_blame(weighings[key], weighings.values()) if key in weighings else None
