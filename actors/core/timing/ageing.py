"""A clock for retention periods, which ignores sudden jumps of the wall clock.

A wall clock jumps forward when it is set or its machine wakes from sleep. Nobody could read the
retained data meanwhile, and the new time may be wrong: a clock set to 2099 would expire everything.
So a forward jump is ignored until the machine has been awake for another day, and a backward jump
cancels it. If it were ignored for good, each night's sleep would lengthen every retention period.
Only a jump that is too long for a sleep is ignored for as long as the process runs.
"""

from __future__ import annotations

from math import inf
from typing import Final

from actors.core.timing.cluster_clock import OwnClock

_LEAP_MS: Final = 1_000  # NTP slews; more at once is a step of the clock or a sleep
_IGNORED_MS: Final = 86_400_000
_LONGEST_SLEEP_MS: Final = 365 * 86_400_000


class Ageing:
    """A clock without its recent leaps. The cluster's time should be known at the first reading."""

    def __init__(self, clock: OwnClock) -> None:
        self._clock = clock
        self._ahead_ms: int | None = None  # of the wall clock before the monotonic one
        self._leaps: list[tuple[float, int]] = []  # (the monotonic time when it counts, its size)
        self.leapt_ms = 0  # the sum of their sizes

    def now_ms(self) -> int:
        """Return the time by which ages are told, in Unix milliseconds."""
        now_ms, awake_ms = self._clock.now_ms(), int(self._clock.monotonic_s() * 1000)
        ahead_ms = now_ms - awake_ms
        leap_ms = ahead_ms - self._ahead_ms if self._ahead_ms is not None else 0
        self._ahead_ms = ahead_ms
        if leap_ms >= _LEAP_MS:
            counts_ms = awake_ms + _IGNORED_MS if leap_ms <= _LONGEST_SLEEP_MS else inf
            self._leaps.append((counts_ms, leap_ms))
        elif leap_ms <= -_LEAP_MS:
            self._cancel(-leap_ms)
        self._leaps = [each for each in self._leaps if each[0] > awake_ms]
        self.leapt_ms = sum(size_ms for _, size_ms in self._leaps)
        return now_ms - self.leapt_ms

    def _cancel(self, back_ms: int) -> None:
        """Subtract a backward jump from the latest leaps."""
        while back_ms > 0 and self._leaps:
            counts_ms, size_ms = self._leaps.pop()
            if size_ms > back_ms:
                self._leaps.append((counts_ms, size_ms - back_ms))
            back_ms -= size_ms
