"""Let other threads schedule calls on the job supervisor's loop."""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Callable
from contextlib import suppress

from actors.runners.job_supervisor.poller import Poller


class LoopCalls:
    """Call it with a function, from any thread: the loop calls that soon, in order."""

    def __init__(self, poller: Poller) -> None:
        self._waiting: deque[Callable[[], None]] = deque()
        self._wakeup, self._wake = os.pipe2(os.O_CLOEXEC | os.O_NONBLOCK)
        poller.watch(self._wakeup, self._take)

    def __call__(self, function: Callable[[], None]) -> None:
        """Have the loop call it."""
        self._waiting.append(function)
        with suppress(BlockingIOError):  # it is awake already
            os.write(self._wake, b"\0")

    def _take(self) -> None:
        os.read(self._wakeup, 4096)
        for _ in range(len(self._waiting)):  # what comes meanwhile wakes the loop again
            self._waiting.popleft()()
