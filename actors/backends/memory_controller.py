"""Detect a kernel that can't limit memory, which is the default on a Raspberry Pi."""

from __future__ import annotations

from pathlib import Path


def lacks_memory_controller(root: Path) -> bool:
    """Return whether the cgroups at a mount point are of version 2, and limit only the CPU."""
    try:
        controllers = (root / "cgroup.controllers").read_text().split()
    except OSError:
        return False
    return "cpu" in controllers and "memory" not in controllers
