"""Find out whether a job supervisor runs from another installation than this process."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path


def is_from_elsewhere(pid: int) -> bool:
    """Return whether a process has loaded its packages from another environment, if that shows."""
    theirs, ours = _packages(str(pid)), _packages("self")
    return bool(theirs and ours) and theirs != ours


def _packages(process: str) -> bytes:
    """Return the folder with msgspec's library. A supervisor's command line has only its title."""
    with suppress(OSError):
        for line in Path("/proc", process, "maps").read_bytes().splitlines():
            mapping, found, _ = line.partition(b"/msgspec/_core.")
            if found:
                return mapping.partition(b"/")[2]
    return b""
