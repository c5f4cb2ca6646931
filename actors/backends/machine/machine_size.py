"""Measure the CPU and memory of the machine, or of the container in which this process runs.

A container sees its own cgroup as the root, and a machine's root has no limits. The limits of a
service are ignored, because the containers that it starts run outside them.
"""

from __future__ import annotations

import os
from pathlib import Path

from actors.backends.machine.memory_controller import CGROUP_ROOT
from actors.backends.machine.proc import read_proc


def cpu_milli(root: Path = CGROUP_ROOT) -> int:
    """Return the usable CPU in thousandths of a core."""
    whole = len(os.sched_getaffinity(0)) * 1000
    match _numbers(root, "cpu.max", "cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"):
        case [quota, period]:
            return min(whole, quota * 1000 // period)
    return whole


def cores(root: Path = CGROUP_ROOT) -> int:
    """Return the usable CPU, rounded up to whole cores."""
    return -(-cpu_milli(root) // 1000)


def memory_bytes(root: Path = CGROUP_ROOT) -> int:
    """Return the usable memory."""
    whole = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    return min([whole, *_numbers(root, "memory.max", "memory/memory.limit_in_bytes")])


def _numbers(root: Path, *files: str) -> list[int]:
    """Read the files of either cgroup version. Both `max` and -1 mean that there is no limit."""
    words = (word for file in files for word in read_proc(f"{root}/{file}").split())
    return [int(word) for word in words if word.isdigit()]
