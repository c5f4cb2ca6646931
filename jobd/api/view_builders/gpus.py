"""Build the views of an attempt's measured GPU use."""

from __future__ import annotations

from actors.core.gpu.meter import GpuMeter
from actors.core.supervisor.attempt_mark import mark_of
from actors.model.gpu import GpuUse


def gpu_uses(meter: GpuMeter, attempt: str) -> list[GpuUse]:
    """Return the use of each GPU by the attempt with this key."""
    return [GpuUse(**use._asdict()) for use in meter.uses_of(mark_of(attempt))]
