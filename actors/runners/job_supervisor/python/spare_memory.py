"""Measure how much memory jobs may still take before idle workers have to exit."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

from actors.backends.machine.proc import group_memory, machine_memory, read_proc
from actors.limits import REUSED_WORKER_FREE_PERCENT


def spare_bytes(root: Path = Path("/sys/fs/cgroup"), own: str = "/proc/self/cgroup") -> int:
    """Return the available memory above the reserve. A container or a service may limit it."""
    sizes = (machine_memory(), *_of_cgroups(root, own))
    return min(free - total * REUSED_WORKER_FREE_PERCENT // 100 for total, free in sizes)


def _of_cgroups(root: Path, own: str) -> Iterator[tuple[int, int]]:
    for controller, path in re.findall(r"(?m)^\d+:(memory|):/(.*)", read_proc(own).decode()):
        for each in (Path(path), *Path(path).parents):
            yield from group_memory(str(root), controller, str(each))
