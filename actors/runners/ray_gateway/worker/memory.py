"""Watch the memory of a Ray worker's machine as Ray does, and weigh the jobs on that machine.

`actors/core/supervisor/pools/ray_memory.py` has the rules.
"""

from __future__ import annotations

import asyncio
import os
import socket
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors.backends.machine.proc import machine_memory, read_proc
from actors.core.supervisor.pools.ray_memory import Weight, is_greedy, limit_bytes
from actors.runners.ray_gateway.worker import KEEPER_NAME
from actors.runners.ray_gateway.worker.family import Processes

_CGROUP: Final = Path("/sys/fs/cgroup")
# For each version of control groups: a container's folder, limit and use, and a prefix in its stat.
_CONTAINER_FILES: Final = (
    (_CGROUP, "memory.max", "memory.current", ""),
    (_CGROUP / "memory", "memory.limit_in_bytes", "memory.usage_in_bytes", "total_"),
)
_FASTEST_BYTES_PER_S: Final = 8 * 1024**3  # at which a job is expected to grow
_LOOK_S: Final = (0.01, 1.0)  # the shortest and the longest time between two looks
_WEIGH_S: Final = 0.1  # between two weighings, which read about every process
_TURN: Final = "\0jobd-memory"  # the socket of the keeper that is killing its job


def _numbers(path: Path, headings: int = 0) -> dict[str, int]:
    rows = map(str.split, path.read_text().splitlines()[headings:])
    return {row[0].rstrip(":"): int(row[1]) for row in rows}


def _usage() -> tuple[int, int]:
    """Return the used and the total bytes of the machine, or of its container. Caches are free."""
    total_bytes, available_bytes = machine_memory()
    for folder, limit, use, prefix in _CONTAINER_FILES:
        with suppress(OSError, ValueError, KeyError):  # another version, or no limit
            if (most_bytes := int((folder / limit).read_text())) <= total_bytes:
                parts = _numbers(folder / "memory.stat")
                cache_bytes = parts[f"{prefix}active_file"] + parts[f"{prefix}inactive_file"]
                return int((folder / use).read_text()) - cache_bytes, most_bytes
    return total_bytes - available_bytes, total_bytes


def _size_of(pid: int) -> int:
    """Return a process's share of the memory, in which a page of forked workers counts once."""
    with suppress(OSError, ValueError, KeyError):  # another user's process hides this file
        return _numbers(Path(f"/proc/{pid}/smaps_rollup"), headings=1)["Pss_Anon"] * 1024
    with suppress(OSError, ValueError):
        _, resident, shared, *_ = Path(f"/proc/{pid}/statm").read_text().split()
        return (int(resident) - int(shared)) * os.sysconf("SC_PAGE_SIZE")
    return 0


def _is_keepers(session: int) -> bool:
    return KEEPER_NAME.encode() in read_proc(f"/proc/{session}/cmdline").split(b"\0")


def weigh() -> Weight:
    """Return the weight of this keeper's job."""
    processes, own = Processes(), os.getsid(0)
    sizes = {pid: _size_of(pid) for members in processes.sessions.values() for pid in members}
    jobs = {
        session: sum(sizes.pop(pid, 0) for pid in processes.family(session))
        for session in (own, *filter(_is_keepers, processes.sessions.keys() - {own}))
    }
    return Weight(jobs.pop(own), max(jobs.values(), default=0), max(sizes.values(), default=0))


def _spare_bytes(settings: Mapping[str, float]) -> int | None:
    with suppress(OSError, KeyError):
        used_bytes, total_bytes = _usage()
        if (most_bytes := limit_bytes(settings, total_bytes)) is not None:
            return most_bytes - used_bytes
    return None


async def guard(settings: Mapping[str, float], kill: Callable[[Weight], None]) -> None:
    """Call `kill` if this keeper's job is about to make Ray act. Cancel it when the job is gone."""
    while (spare_bytes := _spare_bytes(settings)) is not None:
        pause_s = min(max(spare_bytes / _FASTEST_BYTES_PER_S, _LOOK_S[0]), _LOOK_S[1])
        if spare_bytes <= 0:
            pause_s = _WEIGH_S
            if is_greedy(weight := weigh(), _usage()[1]):
                await _kill_in_turn(settings, partial(kill, weight))
        await asyncio.sleep(pause_s)


async def _kill_in_turn(settings: Mapping[str, float], kill: Callable[[], None]) -> None:
    """A dying job seems small before its memory is free, so no other keeper may act meanwhile."""
    with suppress(OSError), socket.socket(socket.AF_UNIX) as turn:
        turn.bind(_TURN)
        if (_spare_bytes(settings) or 0) <= 0:
            kill()
            await asyncio.Event().wait()
