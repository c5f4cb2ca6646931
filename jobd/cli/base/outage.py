"""Decide how long a command waits for a network that is down, and tell the user about it."""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Final

from jobd.cli.base.output import note

QUIET_S: Final = 3.0  # a shorter outage isn't mentioned
_SHORTEST_PAUSE_S: Final = 0.2
_LONGEST_PAUSE_S: Final = 2.0


class Outage:
    """The state of a client's network. Its threads share it, so an outage is reported once."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._deadline_s: float | None = None
        self._advice: Sequence[str] = ()
        self._since_s: float | None = None
        self._is_reported = False

    @contextmanager
    def waiting(self, advice: Sequence[str] = (), deadline_s: float = math.inf) -> Iterator[None]:
        """Wait out outages until a monotonic deadline, and print `advice` when one begins."""
        before = self._advice, self._deadline_s
        self._advice, self._deadline_s = advice or self._advice, deadline_s
        try:
            yield
        finally:
            self._advice, self._deadline_s = before

    @property
    def left_s(self) -> float:
        """The time until the command's deadline."""
        deadline_s = self._deadline_s
        return math.inf if deadline_s is None else max(0.0, deadline_s - time.monotonic())

    @property
    def pause_s(self) -> float:
        """The pause before the next try, which grows with the outage."""
        since_s = self._since_s
        lasted_s = 0.0 if since_s is None else time.monotonic() - since_s
        return min(max(_SHORTEST_PAUSE_S, lasted_s / 10), _LONGEST_PAUSE_S)

    def is_waited_out(self, cause: str) -> bool:
        """Note that no node is reachable, and return whether the command keeps trying."""
        if self._deadline_s is None or not self.left_s:
            return False
        with self._lock:
            if self._since_s is None:
                self._since_s = time.monotonic()
            if not self._is_reported and time.monotonic() - self._since_s >= QUIET_S:
                self._is_reported = True
                note(f"jobctl: {cause}; still trying", *self._advice)
        return True

    def end(self) -> None:
        """Note that a node has served a request."""
        with self._lock:
            if self._is_reported:
                note("jobctl: connected again")
            self._since_s, self._is_reported = None, False
