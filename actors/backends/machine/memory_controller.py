"""Detect a kernel that can't limit memory, which is the default on a Raspberry Pi."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from actors.model.notice import Notice

CGROUP_ROOT: Final = Path("/sys/fs/cgroup")
MEMORY_NOT_LIMITED: Final = Notice(
    "memory_not_enforced",
    "`resources.memory` is reserved but not enforced, because the kernel's memory controller is "
    "off",
    "add `cgroup_enable=memory` to the node's kernel command line, and reboot",
)


def lacks_memory_controller(root: Path) -> bool:
    """Return whether the cgroups at a mount point can limit the CPU, but not memory."""
    try:
        controllers = (root / "cgroup.controllers").read_text().split()
    except OSError:  # version 1 has a folder for each controller
        controllers = [folder.name for folder in root.glob("*")]
    return "cpu" in controllers and "memory" not in controllers
