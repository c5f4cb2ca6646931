"""Hold back calls while a GPU worker that could run them is busy with its first call.

That call usually loads a model. Without the wait, a backlog of short calls would load it as often
as the GPU has room, although one worker could have run them all in a moment.
"""

from __future__ import annotations

from typing import NamedTuple

from actors import limits
from actors.runners.job_supervisor.attempt import NEVER


class _Period(NamedTuple):
    """How long a call waits at most, or a first call is waited for."""

    worker_key: bytes
    until: float


class WarmUps:
    """Calls are named by their attempts' keys. Times are monotonic seconds."""

    def __init__(self) -> None:
        self._first_calls: dict[str, _Period] = {}
        self._held: dict[str, _Period] = {}  # the oldest first

    def __contains__(self, call: str) -> bool:
        return call in self._held

    def begin(self, call: str, worker_key: bytes, now: float) -> None:
        """Note that a call starts a new worker."""
        self._held.pop(call, None)
        self._first_calls[call] = _Period(worker_key, now + limits.GPU_WORKER_WARM_UP_S)

    def hold(self, call: str, worker_key: bytes, now: float) -> bool:
        """Hold a call that has found no idle worker, or return False if it should start one."""
        held = self._held.get(call) or _Period(worker_key, now + limits.GPU_WORKER_WARM_UP_S)
        if now >= self._release_at(held):
            return False
        self._held[call] = held
        return True

    def forget(self, call: str) -> None:
        """Neither hold a call any longer, nor wait for it."""
        self._first_calls.pop(call, None)
        self._held.pop(call, None)

    def held(self) -> list[str]:
        """Return the calls that are held, the oldest first."""
        return list(self._held)

    def due(self) -> float:
        """Return when the next call should start a worker of its own."""
        return min(map(self._release_at, self._held.values()), default=NEVER)

    def _release_at(self, held: _Period) -> float:
        firsts = self._first_calls.values()
        ends = [first.until for first in firsts if first.worker_key == held.worker_key]
        return min(held.until, max(ends, default=0.0))
