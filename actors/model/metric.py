"""The figures that a job's record keeps of each number in its log."""

from __future__ import annotations

from typing import Literal

import msgspec

# JSON has no such floats, and a record with a NaN wouldn't equal itself.
MetricValue = float | Literal["NaN", "Infinity", "-Infinity"]
Resource = Literal["gpu_load_percent", "gpu_memory_bytes", "cpu_cores", "memory_bytes"]


class Metric(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The last value of a series, and its finite extremes."""

    name: str
    last: MetricValue
    min: float | None
    max: float | None
