"""The queue that passes a container's output from the reading thread to the loop that logs it."""

from __future__ import annotations

import threading
from itertools import groupby
from operator import itemgetter
from typing import Final

_BYTES: Final = 4 * 2**20  # that wait for the loop


class OutputQueue:
    """Bounded. What came since the loop last took some is taken at once: it costs a turn each."""

    def __init__(self) -> None:
        self._pieces: list[tuple[int, bytes]] = []
        self._size = 0
        self._changed = threading.Condition()

    def put(self, stream: int, data: bytes) -> bool:
        """Add a piece, once there is room; return whether the loop must be told."""
        with self._changed:
            self._changed.wait_for(lambda: self._size < _BYTES)
            self._pieces.append((stream, data))
            self._size += len(data)
            return len(self._pieces) == 1

    def take(self) -> list[tuple[int, bytes]]:
        """Return all of it, as (stream, bytes)."""
        with self._changed:
            pieces, self._pieces, self._size = self._pieces, [], 0
            self._changed.notify()
        return [
            (stream, b"".join([data for _, data in those]))
            for stream, those in groupby(pieces, itemgetter(0))
        ]
