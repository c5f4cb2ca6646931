"""Estimate other programs' use of a GPU that only reused workers hold, from the GPU's totals.

Where the node can't see processes, as under WSL, a worker with a whole GPU would hide every game.
But a worker computes only during its calls. So the GPU *rests* if no call has run since the
previous reading, and any load and growth then belong to other programs.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from actors.core.gpu.foreign import Use
from actors.core.gpu.measurement import Reading

_SHORT_CALL_MS: Final = 5_000  # the last estimate stands for this long after a rest


class IdleWorkerUse:
    """Follows one GPU, which is *calm* while its load is below `busy_percent`."""

    def __init__(self, busy_percent: int) -> None:
        self._busy_percent = busy_percent
        self._last_calls: Mapping[int, str] = {}
        self._is_new = True  # the holders have changed, and their own memory isn't known yet
        self._has_run = False  # a call has run since the last rest
        self._was_calm = False  # at the last rest
        self._used_bytes = 0  # likewise
        self._grown_bytes = 0
        self._estimate: Use | None = None
        self._rested_ms = 0

    def use(
        self, reading: Reading, last_calls: Mapping[int, str], idle_bytes: int, now_ms: int
    ) -> Use | None:
        """Return the estimate for the next reading, if there is any.

        `last_calls` has, by the marks of all holders, the last call of an idle worker, or else "".
        """
        before, self._last_calls = self._last_calls, last_calls
        if last_calls.keys() != before.keys():
            self._is_new, self._grown_bytes, self._estimate = True, 0, None
        if last_calls != before or not all(last_calls.values()):
            self._has_run = True
            return self._estimate if now_ms - self._rested_ms <= _SHORT_CALL_MS else None
        self._follow_growth(reading)
        grown, load = self._grown_bytes, reading.busy_percent
        self._estimate = Use(idle_bytes + grown, grown, load, is_estimate=True, is_at_rest=True)
        self._rested_ms = now_ms
        return self._estimate

    def _follow_growth(self, reading: Reading) -> None:
        is_calm = reading.busy_percent is not None and reading.busy_percent < self._busy_percent
        growth = reading.used_bytes - self._used_bytes
        if self._has_run and not self._was_calm:
            # A game may start during a call, but it would bring its load. This load is older, as
            # from a video, so the growth is the call's.
            growth = min(growth, 0)
        self._grown_bytes = max(self._grown_bytes + growth, 0)
        if self._is_new and is_calm:  # no game has started while the model was loading
            self._is_new, self._grown_bytes = False, 0
        self._used_bytes, self._was_calm, self._has_run = reading.used_bytes, is_calm, False
