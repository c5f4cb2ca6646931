"""Stop the jobs of an earlier node whose data directory was emptied or moved aside.

A job supervisor is asked to stop its own jobs. If it is dead, their processes get SIGTERM and
`ORPHAN_GRACE_S` to exit. `containers/strays.py` stops containers.

Invariants
1. The jobs of a running node are never stopped.
2. A moved directory has no successor at its old path once a node has started at the new path.
"""

from __future__ import annotations

import os
import signal
import threading
import time
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import lineage, mark_of_process, read_proc
from actors.backends.spool.endpoint import run_directory
from actors.core.supervisor.attempt_mark import mark_of
from actors.runners.job_supervisor.census import DELETED, has_live_node, supervisor_spools
from actors.runners.job_supervisor.process_tree import (
    SPOOL_VARIABLE,
    survivors,
    variable_of_process,
)

MAKE_WAY: Final = signal.SIGURG
ORPHAN_GRACE_S: Final = 10.0  # the default of `kill_grace`, as the spec of the job is unknown
_HOME: Final = "jobs.home"


def record_home(data: Path) -> None:
    """Record the path at which a node uses a supervisor's directory."""
    with suppress(OSError):  # on a full disk the file is empty
        (run_directory(data) / _HOME).write_bytes(bytes(data.resolve()))


class Predecessors:
    """The processes that earlier nodes have left at the path of a data directory."""

    def __init__(self, data: Path) -> None:
        self._data = data.resolve()
        self._kill_at: dict[int | None, float] = {}  # by the mark of an attempt
        self._lock = threading.Lock()

    def stop(self) -> list[int]:
        """Take the next step to stop them, and return the ids of those that remain. It blocks."""
        spools = supervisor_spools()
        awaited, jobs = [], []
        for pid, spool in spools.items():
            if not self._was_here(spool) or not sees_path(pid, self._data):
                continue
            if not has_live_node(spool):
                send_signal(pid, MAKE_WAY)
                awaited.append(pid)
            elif spool.name.endswith(DELETED):  # it exits after its last job
                awaited.append(pid)
        found = survivors(lambda pid, _: self._is_job(pid) and not spools.keys() & lineage(pid))
        if found:
            current = supervisor_spools().keys()  # this node may have started one meanwhile
            jobs = [pid for pid in found if not current & lineage(pid)]
        with self._lock:
            return awaited + self._terminate(set(jobs))

    def _terminate(self, pids: set[int]) -> list[int]:
        now = time.monotonic()
        # Parents come first, or a shell could exit with its child before its trap has run.
        ordered = sorted(pids, key=lambda pid: len(lineage(pid)))
        marks = {pid: mark_of_process(pid) for pid in ordered}
        jobs = {pid: mark for pid, mark in marks.items() if mark != mark_of("helper")}
        new = set(jobs.values()).difference(self._kill_at)
        self._kill_at |= dict.fromkeys(new, now + ORPHAN_GRACE_S)
        for pid, mark in jobs.items():
            if mark in new:
                send_signal(pid, signal.SIGTERM)
            elif now >= self._kill_at[mark]:
                send_signal(pid, signal.SIGKILL)
        return list(jobs)

    def _was_here(self, spool: Path) -> bool:
        if spool.name.endswith(DELETED):
            return self._data in spool.parents[:2]
        homes = {directory: home_of(directory) for directory in spool.parents[:2]}
        is_settled = any(home == directory for directory, home in homes.items())
        return not is_settled and self._data in homes.values()

    def _is_job(self, pid: int) -> bool:
        mark = mark_of_process(pid)
        if mark in (None, mark_of_process(os.getpid())):
            return False
        origin = variable_of_process(pid, "JOBD_OUTPUT") or variable_of_process(pid, SPOOL_VARIABLE)
        path = Path(origin or "")
        spools = (each for each in (path, *path.parents) if each.name == "spool")
        is_from_here = any(
            self._data in each.parents[:2] or self._was_here(each) for each in spools
        )
        # Only the bubblewrap around an isolated job sees the directory, and SIGTERM ends it.
        return mark in self._kill_at or (is_from_here and sees_path(pid, self._data))


_at: Final = lru_cache(Predecessors)


def predecessors_of(data: Path) -> Predecessors:
    """Return the same object for each supervisor of a node, so that a job gets only one SIGTERM."""
    is_inside = not (data / "lock").exists() and (data.parent / "lock").is_file()
    return _at(data.parent if is_inside else data)


def home_of(data: Path) -> Path:
    """Return the path at which a directory was last used."""
    return Path(os.fsdecode(read_proc(str(run_directory(data) / _HOME))))


def sees_path(pid: int, path: Path) -> bool:
    """Return whether a path means the same to a process, which may be in a container."""
    with suppress(OSError):
        existing = next(folder for folder in (path, *path.parents) if folder.exists())
        return existing.samefile(f"/proc/{pid}/root{existing}")
    return False


def send_signal(pid: int, number: int) -> None:
    """Signal a process, unless it has exited or belongs to another user."""
    with suppress(ProcessLookupError, PermissionError):
        os.kill(pid, number)
