"""Find the attempts that hold a GPU without using it, as PyTorch does when CUDA is unavailable.

A false warning is worse than none. So an attempt is judged only if it has been measured since its
start. Where the driver lists no processes, as under WSL, any rise of a GPU's memory since it was
last free counts as a use by all of its holders. A reused worker is judged like a single attempt.
"""

from __future__ import annotations

from collections.abc import Container, Mapping, Sequence
from typing import Final

from actors.core.gpu.measurement import Reading
from actors.model.gpu import GpuGrant

_NOISE_BYTES: Final = 128 << 20  # less than a CUDA context


class UnusedGpus:
    """Counts the measurements, which are a second apart, until an attempt first uses a GPU."""

    def __init__(self) -> None:
        self._idle_s: dict[int, int | None] = {}  # None: it has used a GPU, or may have
        self._is_after_gap = True
        self._floors: dict[str, int] = {}  # by GPU: its least memory in use since it was last free

    def interrupt(self) -> None:
        """Note that measurements are missing."""
        self._is_after_gap = True

    def read(
        self,
        readings: Sequence[Reading],
        held: Mapping[int, Sequence[GpuGrant]],
        started: Container[int],
    ) -> dict[int, int]:
        """Return the seconds for which each attempt has left its GPUs unused, or 0 if it uses one.

        The keys are marks. Attempts that haven't `started` may still be pulling their images.
        """
        measured = {reading.uuid for reading in readings}
        users = {process.mark for each in readings for process in each.processes or ()}
        for reading in (reading for reading in readings if reading.processes is None):
            holders = _holders_of(reading.uuid, held)
            if self._may_have_risen(reading, is_free=not holders):
                users |= holders
        before, self._idle_s, found = self._idle_s, dict.fromkeys(held), {}
        for mark, grants in held.items():
            idle_s = None if self._is_after_gap else before.get(mark, 0)
            if mark in users:
                found[mark] = 0
            elif idle_s is not None and measured.issuperset(grant.uuid for grant in grants):
                self._idle_s[mark] = idle_s = idle_s + (mark in started)
                if idle_s:
                    found[mark] = idle_s
        self._is_after_gap = False
        return found

    def _may_have_risen(self, reading: Reading, *, is_free: bool) -> bool:
        floor_bytes = reading.used_bytes if is_free else self._floors.get(reading.uuid)
        if floor_bytes is None:
            return True
        self._floors[reading.uuid] = min(floor_bytes, reading.used_bytes)
        return reading.used_bytes - floor_bytes > _NOISE_BYTES


def _holders_of(uuid: str, held: Mapping[int, Sequence[GpuGrant]]) -> set[int]:
    return {mark for mark, grants in held.items() if any(grant.uuid == uuid for grant in grants)}
