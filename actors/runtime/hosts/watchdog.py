"""A watchdog thread that logs the stack of any actor step that blocks the event loop.

The loop only notes when each step begins. The thread sleeps until the earliest moment at which a
step can have taken `TURN_WARN_MS`, and logs the stack of such a step once. It ends with its host,
even if the host was never shut down.
"""

from __future__ import annotations

import logging
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Final
from weakref import WeakMethod

from actors import limits

_log: Final = logging.getLogger(__name__)


class Watchdog:
    """Watches one thread. `turn()`, a method, returns (start, address) of the turn under way."""

    def __init__(self, thread: int, turn: Callable[[], tuple[float, str] | None]) -> None:
        self.slow_turns = 0
        self._watched = thread
        self._turn = WeakMethod(turn)
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._watch, name="jobd-watchdog", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """End the thread."""
        self._stopped.set()
        self._thread.join()

    def _watch(self) -> None:
        pause_s = allowed_s = limits.TURN_WARN_MS / 1000
        reported = None
        while not self._stopped.wait(pause_s):
            look = self._turn()
            if look is None:
                return
            now_s, turn = time.perf_counter(), look()
            del look
            pause_s = allowed_s
            if turn is None or turn == reported:
                continue
            began_s, address = turn
            if now_s < began_s + allowed_s:
                pause_s = began_s + allowed_s - now_s
            else:
                reported = turn
                self._report(address)

    def _report(self, address: str) -> None:
        self.slow_turns += 1
        frame = sys._current_frames().get(self._watched)
        stack = "".join(traceback.format_stack(frame)) if frame is not None else ""
        _log.warning(
            "%s has blocked the event loop for more than %d ms:\n%s",
            address,
            limits.TURN_WARN_MS,
            stack,
        )
