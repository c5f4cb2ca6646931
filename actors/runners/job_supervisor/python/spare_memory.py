"""Measure how much memory jobs may still take before idle workers have to exit."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import machine_memory, read_proc
from actors.limits import REUSED_WORKER_FREE_PERCENT

# By controller, which is empty for cgroup v2: the limit, the usage, and the lines of file caches.
_FILES: Final = {
    "": ("memory.max", "memory.current", rb"(?m)^(?:in)?active_file (\d+)"),
    "memory": ("memory.limit_in_bytes", "memory.usage_in_bytes", rb"total_\w*active_file (\d+)"),
}


def spare_bytes(root: Path = Path("/sys/fs/cgroup"), own: str = "/proc/self/cgroup") -> int:
    """Return the available memory above the reserve. A container or a service may limit it."""
    sizes = (machine_memory(), *_of_cgroups(root, own))
    return min(free - total * REUSED_WORKER_FREE_PERCENT // 100 for total, free in sizes)


def _of_cgroups(root: Path, own: str) -> Iterator[tuple[int, int]]:
    for controller, path in re.findall(r"(?m)^\d+:(memory|):/(.*)", read_proc(own).decode()):
        limit, usage, caches = _FILES[controller]
        for each in (Path(path), *Path(path).parents):
            group = root / controller / each
            if (most := read_proc(f"{group}/{limit}").strip()).isdigit():
                cached = sum(map(int, re.findall(caches, read_proc(f"{group}/memory.stat"))))
                yield int(most), int(most) - int(read_proc(f"{group}/{usage}") or 0) + cached
