"""Kill the commands that are still running after their job supervisor died.

Their processes are found by cgroup if they had one, and otherwise by session, mark or environment,
so that none keeps running unnoticed. `docs/internals/job-supervisor.md` lists the limitations.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import mark_of_process
from actors.backends.spool.spool import Spawned
from actors.core.supervisor.attempt_mark import mark_of
from actors.runners.job_supervisor.commands.cgroup import Cgroups
from actors.runners.job_supervisor.process_tree import (
    ProcessStat,
    attempt_of_process,
    kill_all,
    read_stat,
    survivors,
)
from actors.runners.job_supervisor.runner import Left

_ROUNDS: Final = 500  # of 10 ms: what SIGKILL doesn't end by then waits for a disk
_ROUND_S: Final = 0.01


def _is_held(spawned: Spawned) -> bool:
    """Return whether the supervisor that started a command is still alive.

    If so, this data directory is a copy, and the command must be left alone. A process that has
    merely reused the supervisor's pid is younger than the command.
    """
    supervisor = read_stat(spawned.supervisor) if spawned.supervisor else None
    if supervisor is None or supervisor.start_ticks > spawned.start_ticks:
        return False
    with suppress(OSError):
        return any(Path(f"/proc/{spawned.supervisor}/fd").iterdir())  # a dying one has none
    return False


def end_trees(left: Sequence[Left], cgroups: Cgroups) -> None:
    """Kill until nothing is left of these attempts, but for those that another supervisor holds."""
    left = [each for each in left if each.spawned is None or not _is_held(each.spawned)]
    attempts = {each.attempt for each in left}
    marks = {mark_of(attempt) for attempt in attempts}
    leaders: dict[int, int] = {}  # pid to start ticks
    groups = []
    for spawned in [each.spawned for each in left]:
        if spawned is None:
            continue
        leaders[spawned.pid] = spawned.start_ticks
        group = cgroups.find(spawned.group) if spawned.group is not None else None
        if group is not None:
            groups.append(group)

    def belongs(pid: int, status: ProcessStat) -> bool:
        ticks = leaders.get(status.session)
        if ticks is not None and status.start_ticks >= ticks:
            leader = read_stat(status.session)  # a reused pid leads another session
            if leader is None or leader.start_ticks == ticks:
                return True
        return mark_of_process(pid) in marks or attempt_of_process(pid) in attempts

    for _ in range(_ROUNDS):
        for group in groups:
            group.kill()
        living = survivors(belongs)
        kill_all(living)
        if not living and not any(group.populated() for group in groups):
            break
        time.sleep(_ROUND_S)
    for group in groups:
        group.remove()
