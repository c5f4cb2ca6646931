"""An attempt's use of CPU, memory and GPUs over time."""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from actors.core.gpu.meter import Metered
from actors.core.metrics.series import Point, add_point
from actors.model.metric import Resource


class UsageSampled(msgspec.Struct, frozen=True):
    """The CPU milliseconds and resident bytes by attempt. None: its processes aren't visible."""

    time_ms: int
    used: dict[str, tuple[int, int] | None]


class UsageHistory(msgspec.Struct):
    """The curves by resource and GPU ("" for none), and the peak of each GPU."""

    curves: dict[Resource, dict[str, list[Point]]] = {}
    peaks: list[Metered] = []
    last_cpu: tuple[int, int] | None = None  # the time of a sample, and its CPU milliseconds

    def add(self, time_ms: int, used: tuple[int, int] | None, gpus: list[Metered]) -> None:
        """Add a sample."""
        self.keep_peaks(gpus)
        for gpu in gpus:
            self._add("gpu_load_percent", time_ms, gpu.load_percent, gpu.uuid)
            self._add("gpu_memory_bytes", time_ms, gpu.used_bytes, gpu.uuid)
        if used is None:
            return
        cpu_ms, memory_bytes = used
        since_ms, before_ms = self.last_cpu or (time_ms, cpu_ms)
        if time_ms > since_ms and cpu_ms >= before_ms:  # an orphan takes its CPU time with it
            self._add("cpu_cores", time_ms, round((cpu_ms - before_ms) / (time_ms - since_ms), 2))
        self._add("memory_bytes", time_ms, memory_bytes)
        self.last_cpu = time_ms, cpu_ms

    def keep_peaks(self, gpus: Iterable[Metered]) -> None:
        """Remember the peaks of a measurement."""
        self.peaks = [gpu.only_peak() for gpu in self.with_peaks(gpus)]

    def with_peaks(self, gpus: Iterable[Metered]) -> list[Metered]:
        """Complete a measurement with the peaks from before the node's restart."""
        known = {gpu.uuid: gpu for gpu in self.peaks}
        known |= {gpu.uuid: gpu.after(known.get(gpu.uuid, gpu)) for gpu in gpus}
        return list(known.values())

    def copy(self) -> UsageHistory:
        """Return a copy that later samples don't change."""
        curves = {
            resource: {gpu: points.copy() for gpu, points in by_gpu.items()}
            for resource, by_gpu in self.curves.items()
        }
        return UsageHistory(curves, self.peaks, self.last_cpu)

    def _add(self, resource: Resource, time_ms: int, value: float | None, gpu: str = "") -> None:
        if value is not None:
            points = self.curves.setdefault(resource, {}).setdefault(gpu, [])
            add_point(points, time_ms, None, float(value))
