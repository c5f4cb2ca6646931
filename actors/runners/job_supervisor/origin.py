"""Find out whether a job supervisor runs another installation or older code than the node."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import read_proc
from actors.runners.job_supervisor.process_tree import read_stat

_CODE: Final = Path(__file__).parent


def is_from_elsewhere(pid: int) -> bool:
    """Return whether a process has another environment's packages or other rights, if that shows.

    Jobs inherit their supervisor's groups and AppArmor profile, and `jobd install` may have changed
    those of the node.
    """
    pairs = ((read(str(pid)), read("self")) for read in (_packages, _groups, _profile))
    return any(theirs and ours and theirs != ours for theirs, ours in pairs)


def has_older_code(pid: int) -> bool:
    """Return whether a supervisor's files have changed since its start, as after a `git pull`."""
    if (stat := read_stat(pid)) is None:
        return False
    age_s = time.clock_gettime(time.CLOCK_BOOTTIME) - stat.start_ticks / os.sysconf("SC_CLK_TCK")
    return any(file.stat().st_mtime > time.time() - age_s for file in _CODE.rglob("*.py"))


def _groups(process: str) -> bytes:
    lines = read_proc(f"/proc/{process}/status").splitlines()
    return next((line for line in lines if line.startswith(b"Groups:")), b"")


def _profile(process: str) -> bytes:
    return read_proc(f"/proc/{process}/attr/apparmor/current")


def _packages(process: str) -> bytes:
    """Return the folder with msgspec's library. A supervisor's command line has only its title."""
    with suppress(OSError):
        for line in Path("/proc", process, "maps").read_bytes().splitlines():
            mapping, found, _ = line.partition(b"/msgspec/_core.")
            if found:
                return mapping.partition(b"/")[2]
    return b""
