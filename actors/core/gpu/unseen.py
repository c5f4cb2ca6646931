"""Estimate other programs' use of a GPU where the node can't see processes, as under WSL.

The driver then reports only totals, so the node tells jobs from other programs by timing.

Rules:
- While no job holds the GPU, all use belongs to other programs.
- After a job has started or ended, all growth belongs to the jobs, until the memory in use has been
  steady for `_STEADY_MS`. So a job that exceeds its grant from the start evicts nobody.
- Later growth beyond both that steady level and the grants belongs to other programs.
- A grant of a whole GPU would hide every game, so it doesn't count for a job with a checkpoint,
  which loses little if the guess is wrong. Such a job is steady only once it is computing.
- The level falls to the most memory that was in use during the last `_STEADY_MS`, so a past peak
  hides no game. It stays while a job with a whole GPU and a checkpoint rests.

If only reused workers hold the GPU, a game is seen between their calls, in gaps of two seconds.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping
from typing import Final

from actors.core.gpu.foreign import Use
from actors.core.gpu.measurement import Reading

_STEADY_MS: Final = 120_000
_STEADY_BYTES: Final = 256 << 20  # memory that varies by less is steady
_COMPUTING_BYTES: Final = 1 << 30  # more than a CUDA context alone
_COMPUTING_PERCENT: Final = 25


class Unseen:
    """Follows one GPU while a fixed set of attempts holds it.

    `allowed` has the bytes that each attempt may use without suspicion, by its mark.
    """

    def __init__(self, allowed: Mapping[int, int]) -> None:
        self.allowed = allowed
        self._level_bytes = 0
        self._since_ms: int | None = None
        self._is_steady = False
        self._recent: deque[tuple[int, int]] = deque()  # times, with the bytes in use

    def use(self, reading: Reading, idle_bytes: int, now_ms: int) -> Use:
        """Return the estimate for the next reading."""
        is_computing = (
            reading.used_bytes - idle_bytes >= _COMPUTING_BYTES
            and (reading.busy_percent or 0) >= _COMPUTING_PERCENT
        )
        rests = not is_computing and not all(self.allowed.values())
        if not self._is_steady:
            self._settle(reading, now_ms, rests=rests)
        self._follow_down(self._level_bytes if rests else reading.used_bytes, now_ms)
        expected = max(self._level_bytes, idle_bytes + sum(self.allowed.values()))
        grown = max(reading.used_bytes - expected, 0) if self._is_steady else 0
        return Use(idle_bytes + grown, grown, reading.busy_percent, is_estimate=True)

    def _follow_down(self, used_bytes: int, now_ms: int) -> None:
        self._recent.append((now_ms, used_bytes))
        while abs(now_ms - self._recent[0][0]) > _STEADY_MS:  # the clock may have been set back
            self._recent.popleft()
        self._level_bytes = min(self._level_bytes, max(size for _, size in self._recent))

    def _settle(self, reading: Reading, now_ms: int, *, rests: bool) -> None:
        if rests:
            self._since_ms = None
        elif self._since_ms is None or reading.used_bytes - self._level_bytes > _STEADY_BYTES:
            self._since_ms, self._level_bytes = now_ms, reading.used_bytes
        else:
            self._is_steady = now_ms - self._since_ms >= _STEADY_MS
