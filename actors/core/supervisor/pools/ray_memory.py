"""Decide which job on a Ray worker is to blame when its machine runs out of memory.

Ray kills worker processes, the newest first, until their own memory adds up to what it needs. A job
is not part of such a process, so Ray goes on until it has killed them all. A keeper therefore kills
a greedy job just before Ray would act. This module needs only the standard library.

A keeper acts at 1% of the memory, but at least 64 MiB, below Ray's threshold. It leaves the
decision to Ray if the job has less than a tenth of the memory, if another process is larger, or if
Ray uses resource isolation.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from actors.model.notice import Notice

# Ray's settings and their defaults. A period of 0 turns its monitor off, and -1 bytes is no limit.
RAY_DEFAULTS: Final = {
    "memory_usage_threshold": 0.95,
    "min_memory_free_bytes": -1,
    "memory_monitor_refresh_ms": 250,
}
_LEAST_MARGIN_BYTES: Final = 64 * 1024 * 1024
_TOGETHER_S: Final = 5.0  # between the ends of jobs that have the same cause

KILLED_WITH_OTHERS: Final = Notice(
    "killed_for_neighbor",
    "Ray stopped this job because a larger job had used up the memory of its machine",
    "to have Ray kill one task at a time, start it with RAY_worker_killing_policy_by_group=true",
)


class Weight(NamedTuple):
    """The memory of a job, and of the largest other job and other process on its machine."""

    own_bytes: int
    other_job_bytes: int
    other_process_bytes: int


class Weighing(NamedTuple):
    """The weight of a job at the monotonic time at which it had to stop."""

    machine: str
    at_s: float
    weight: Weight


def limit_bytes(settings: Mapping[str, float], total_bytes: int) -> int:
    """Return the use of a machine's memory at which a keeper acts."""
    rays_bytes = total_bytes * settings["memory_usage_threshold"]
    if (free_bytes := settings["min_memory_free_bytes"]) >= 0:
        rays_bytes = max(rays_bytes, total_bytes - free_bytes)
    return int(rays_bytes) - max(_LEAST_MARGIN_BYTES, total_bytes // 100)


def is_greedy(weight: Weight, total_bytes: int) -> bool:
    """Return whether a keeper kills its job at the limit. In any case of doubt, Ray decides."""
    return weight.own_bytes >= max(*weight, total_bytes // 10)


def is_to_blame(own: Weighing, recent: Iterable[Weighing]) -> bool:
    """Return whether a job that Ray has killed was the largest. Others may have ended before."""
    together = (
        e for e in recent if e.machine == own.machine and abs(e.at_s - own.at_s) <= _TOGETHER_S
    )
    sizes = [own.weight.other_job_bytes, *(each.weight.own_bytes for each in together)]
    return own.weight.own_bytes >= max(sizes)
