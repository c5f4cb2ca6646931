"""The facts about GPU use that come from the operating system instead of the driver."""

from __future__ import annotations

import re
from typing import Final

from actors.backends.machine.proc import (
    machine_memory,
    name_of,
    nearest_mark,
    read_proc,
    sees_all_processes,
)
from actors.backends.machine.wsl import is_wsl
from actors.core.supervisor.attempt_mark import MARK_MOUNT

_MOUNTED_MARK: Final = re.compile(rf" {re.escape(MARK_MOUNT)}(\d{{19}}) ".encode())


class Host:
    """This machine."""

    def shows_processes(self) -> bool:
        """Return whether the driver's pids are those of this process's /proc."""
        return sees_all_processes() and not is_wsl()

    def process(self, pid: int) -> tuple[str, int]:
        """Return the name of a process and the mark of its attempt, or 0."""
        return name_of(pid), nearest_mark(pid) or _mounted_mark(pid)

    def memory(self) -> tuple[int, int]:
        """Return the machine's total and available memory in bytes."""
        return machine_memory()


def _mounted_mark(pid: int) -> int:
    found = _MOUNTED_MARK.search(read_proc(f"/proc/{pid}/mountinfo"))
    return int(found[1]) if found else 0
