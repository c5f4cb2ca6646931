"""Decide whether a GPU is healthy enough for new work.

Rules:
- If the driver reports a recovery action for the GPU, that decides. Drivers before 570 don't, so
  there the errors (XIDs) that need a reset count, until the GPU has disappeared and returned.
- An error caused by a job, such as an illegal memory access, doesn't count against the GPU. Any
  error that is in neither class stops new work for `_DOUBT_MS`.
- A thermally throttled GPU gets no new work until it has run unthrottled for `_COOLS_MS`.
"""

from __future__ import annotations

from typing import Final

from actors.core.gpu.measurement import Reading

_COOLS_MS: Final = 60_000
_DOUBT_MS: Final = 60_000
# What NVIDIA's catalog of errors answers with a reset.
_NEEDS_RESET: Final = frozenset({48, 62, 64, 79, 95, 110, 119, 120, 136, 140, 143})
# The errors that NVIDIA's Kubernetes device plugin blames on the application (see its health.go),
# and 94, a memory error that the GPU has contained to one application.
_OF_A_PROGRAM: Final = frozenset({13, 31, 43, 45, 68, 94, 109})
_RESET: Final = "reset it with `nvidia-smi --gpu-reset` while the node is stopped"
_REBOOT: Final = "restart the machine"
_RECOVERIES: Final = {1: _RESET, 4: _RESET, 2: _REBOOT, 6: _REBOOT, 7: _REBOOT}


class Health:
    """Follows one card."""

    def __init__(self) -> None:
        self._xid = 0
        self._unclear = 0, 0  # an error of neither class, and until when it counts
        self._cool_ms: int | None = None  # from when on it counts as cool again

    def was_away(self) -> None:
        """Forget its errors: it comes back from a reset."""
        self._xid = 0

    def look(self, reading: Reading, now_ms: int) -> str:
        """Return why nothing should start there, with a remedy; nothing if it may."""
        self._xid = next((xid for xid in reading.xids if xid in _NEEDS_RESET), self._xid)
        if unclear := set(reading.xids) - _NEEDS_RESET - _OF_A_PROGRAM:
            self._unclear = min(unclear), now_ms + _DOUBT_MS
        if reading.recovery is not None:
            self._xid, self._unclear = 0, (0, 0)
        if remedy := _RECOVERIES.get(reading.recovery or 0):
            return f"the driver reports that the GPU needs recovery: {remedy}"
        if self._xid:
            return f"the GPU reported error XID {self._xid}: {_RESET}"
        if reading.remap_failed:
            return "the GPU has memory errors that can no longer be repaired: replace it"
        if now_ms < self._unclear[1]:
            return f"the GPU reported error XID {self._unclear[0]}: new jobs wait for a minute"
        if reading.is_too_hot:
            self._cool_ms = now_ms + _COOLS_MS
        if self._cool_ms is None or now_ms >= self._cool_ms:
            return ""
        return "the GPU is slowing down because it is too hot: check its cooling"
