"""A watchdog thread that logs the stack of any actor step that blocks the event loop.

The loop only notes when each step begins. The thread sleeps until the earliest moment at which a
step can have taken `TURN_WARN_MS`, and reports such a step once. Stacks would crowd out the node's
log, so only one a minute is included. The thread ends with its host, even without a shutdown.

Those looks would be most of an idle process's wake-ups. So the thread *rests* a minute after the
last busy second or slow step, and then looks only once a second. The loop reports a slow step that
the resting thread has missed, without its stack.
"""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable
from typing import Final
from weakref import WeakMethod

from actors import limits
from actors.system.thread_stacks import stack_of

_log: Final = logging.getLogger(__name__)
_ALERT_S: Final = 60.0
_RESTING_LOOK_S: Final = 1.0
_STACK_EVERY_S: Final = 60.0
_BUSY_STEPS: Final = 50  # in a second; the timers of an idle node cause about ten


class Watchdog:
    """Watches one thread. `turn()`, a method, returns (start, address) of the turn under way."""

    def __init__(self, thread: int, turn: Callable[[], tuple[float, str] | None]) -> None:
        self.slow_turns = 0
        self.steps = 0  # since they were last counted; the loop adds to them
        self.is_resting = False
        self._count_at_s = self._stack_at_s = 0.0
        self._rest_at_s = time.perf_counter() + _ALERT_S
        self._reported: tuple[float, str] | None = None
        self._watched = thread
        self._turn = WeakMethod(turn)
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._watch, name="jobd-watchdog", daemon=True)
        self._thread.start()

    def stop(self) -> None:
        """End the thread."""
        self._stopped.set()
        self._thread.join()

    def step_ended(self, began_s: float, ended_s: float, address: str) -> None:
        """Report a step that was slow. The loop needs to call this only while the thread rests."""
        if ended_s - began_s > limits.TURN_WARN_MS / 1000 and (began_s, address) != self._reported:
            self._report((began_s, address), "(no stack, because the process had been idle)")

    def _watch(self) -> None:
        pause_s = allowed_s = limits.TURN_WARN_MS / 1000
        while not self._stopped.wait(pause_s):
            look = self._turn()
            if look is None:
                return
            now_s, turn = time.perf_counter(), look()
            del look
            self._count_steps(now_s)
            pause_s = _RESTING_LOOK_S if self.is_resting else allowed_s
            if turn is None or turn == self._reported:
                continue
            began_s, _ = turn
            if now_s < began_s + allowed_s:
                pause_s = began_s + allowed_s - now_s
            else:
                self._report(turn, self._stack(now_s))

    def _count_steps(self, now_s: float) -> None:
        if now_s >= self._count_at_s:
            if self.steps >= _BUSY_STEPS:
                self._rest_at_s = now_s + _ALERT_S
            self.steps, self._count_at_s = 0, now_s + _RESTING_LOOK_S
        self.is_resting = now_s >= self._rest_at_s

    def _stack(self, now_s: float) -> str:
        if now_s < self._stack_at_s:
            return "  (no stack, because another was logged within a minute)"
        self._stack_at_s = now_s + _STACK_EVERY_S
        return stack_of(self._watched)

    def _report(self, turn: tuple[float, str], stack: str) -> None:
        self.slow_turns += 1
        self._reported, self._rest_at_s = turn, time.perf_counter() + _ALERT_S
        _log.warning(
            "%s has blocked the event loop for more than %d ms:\n%s",
            turn[1],
            limits.TURN_WARN_MS,
            stack,
        )
