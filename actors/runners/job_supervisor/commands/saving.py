"""List the processes of a command, and follow their `stop_plan`."""

from __future__ import annotations

import os
import signal
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from math import inf
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import name_of, read_proc
from actors.core.supervisor.stop_plan import (
    LINGER_S,
    ProcessRow,
    StopPlan,
    StopRequest,
    Turn,
    stop_plan,
)
from actors.runners.job_supervisor.process_tree import SHELLS, family_of, living, read_stat

_LOOK_S: Final = 0.05


class Saving:
    """A plan in progress. Creating it pauses processes. Times are monotonic seconds."""

    def __init__(self, request: StopRequest, plan: StopPlan, now: float) -> None:
        self._request = request
        self._interrupted = plan.interrupted
        self._turns = {turn: now + turn.at_s for turn in plan.turns}
        self._births = {pid: _birth(pid) for turn in plan.turns for pid in turn.pids}
        self.waiting = set(self._births)  # for their turn
        self.due = now
        for pid in plan.paused:
            with suppress(OSError):
                os.kill(pid, signal.SIGSTOP)

    def take_due(self, now: float) -> list[int]:
        """Return the processes whose turn has come."""
        pids: list[int] = []
        needed = cache(self._needed)
        for turn, at in list(self._turns.items()):
            is_early = any(map(self._lives, turn.after))
            if now >= at:
                del self._turns[turn]
                kept = needed().intersection(turn.pids) if is_early else set()
                if kept:
                    self._turns[Turn(tuple(kept), inf, turn.after)] = inf
                pids += [pid for pid in turn.pids if pid not in kept]
            elif turn.after and not is_early:
                self._turns[turn] = min(at, now + LINGER_S)
        self.waiting.difference_update(pids)
        self.due = now + _LOOK_S if self._turns else inf
        return list(filter(self._lives, pids))

    def signal_for(self, pid: int) -> int:
        """Return the signal that asks a process to stop."""
        return signal.SIGINT if pid in self._interrupted else self._request.number

    def _needed(self) -> set[int]:
        """Plan again, because a worker that was starting may have become a data loader."""
        plan = plan_for(self._request)
        turns = plan.turns if plan else ()
        return {pid for turn in turns if turn.at_s >= self._request.grace_s for pid in turn.pids}

    def _lives(self, pid: int) -> bool:
        return bool(name_of(pid)) and _birth(pid) == self._births[pid]


def plan_for(request: StopRequest) -> StopPlan | None:
    """Return the plan for a command's process group and its descendants."""
    return stop_plan(_table(request.first), request)


def _table(group: int) -> Iterator[ProcessRow]:
    rows = {row.pid: row for row in family_of(living(), lambda row: row.group == group)}
    writers: dict[str, list[int]] = defaultdict(list)
    for pid in rows:
        for target in {_target(pid, "fd/1"), _target(pid, "fd/2")}:
            if target.startswith("pipe:"):
                writers[target].append(pid)
    has_torch = cache(lambda pid: b"libtorch" in read_proc(f"/proc/{pid}/maps"))
    for pid, row in rows.items():
        is_worker = row.is_fork or b"from multiprocessing." in read_proc(f"/proc/{pid}/cmdline")
        starters = (row.parent, rows.get(row.parent, row).parent)  # a fork server may lie between
        yield row._replace(
            is_shell=row.is_shell or Path(_target(pid, "exe")).name in SHELLS,
            is_torch_worker=is_worker and any(map(has_torch, rows.keys() & starters)),
            awaits_child=_awaits_child(pid),
            writers=tuple(writers[_target(pid, "fd/0")]),
        )


def _awaits_child(pid: int) -> bool:
    with suppress(OSError):
        threads = Path(f"/proc/{pid}/task").iterdir()
        return any(read_proc(f"{thread}/wchan") == b"do_wait" for thread in threads)
    return False


def _target(pid: int, link: str) -> str:
    with suppress(OSError):
        return str(Path(f"/proc/{pid}/{link}").readlink())
    return ""


def _birth(pid: int) -> int | None:
    status = read_stat(pid)
    return status.start_ticks if status else None
