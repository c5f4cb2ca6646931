"""Find the attempts that hold a GPU without using it, as PyTorch does when CUDA is unavailable.

A false warning is worse than none. So an attempt is judged only if the driver has listed the
processes on its GPUs in every measurement since its start.
"""

from __future__ import annotations

from collections.abc import Container, Mapping, Sequence

from actors.core.gpu.measurement import Reading
from actors.model.gpu import GpuGrant


class UnusedGpus:
    """Counts the measurements, which are a second apart, until an attempt first uses a GPU."""

    def __init__(self) -> None:
        self._idle_s: dict[int, int | None] = {}  # None: it has used a GPU, or may have
        self._is_after_gap = True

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
        visible = {each.uuid for each in readings if each.processes is not None}
        users = {process.mark for each in readings for process in each.processes or ()}
        before, self._idle_s, found = self._idle_s, dict.fromkeys(held), {}
        for mark, grants in held.items():
            idle_s = None if self._is_after_gap else before.get(mark, 0)
            if mark in users:
                found[mark] = 0
            elif idle_s is not None and visible.issuperset(grant.uuid for grant in grants):
                self._idle_s[mark] = idle_s = idle_s + (mark in started)
                if idle_s:
                    found[mark] = idle_s
        self._is_after_gap = False
        return found
