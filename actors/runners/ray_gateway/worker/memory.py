"""Watch the memory of a Ray worker's machine as Ray does, and weigh the jobs on that machine.

`actors/core/supervisor/pools/ray_memory.py` has the rules.
"""

from __future__ import annotations

import asyncio
import os
import re
import socket
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Final

from actors.backends.machine.proc import group_memory, machine_memory, read_proc
from actors.core.supervisor.pools.ray_memory import Weight, is_greedy, limit_bytes
from actors.runners.job_supervisor.process_tree import family_of, living
from actors.runners.ray_gateway.worker import KEEPER_NAME

_CGROUP: Final = "/sys/fs/cgroup"
_FASTEST_BYTES_PER_S: Final = 8 * 1024**3  # at which a job is expected to grow
_LOOK_S: Final = (0.01, 1.0)  # the shortest and the longest time between two looks
_WEIGH_S: Final = 0.1  # between two weighings, which read about every process
_TURN: Final = "\0jobd-memory"  # the socket of the keeper that is killing its job


def _size_in(pid: int, file: str) -> int:
    found = re.search(rb"(?m)^(?:Pss_|Rss)Anon:\s+(\d+)", read_proc(f"/proc/{pid}/{file}"))
    return int(found[1]) * 1024 if found else 0


def _is_keepers(session: int) -> bool:
    return KEEPER_NAME.encode() in read_proc(f"/proc/{session}/cmdline").split(b"\0")


def weigh() -> Weight:
    """Return the weight of this keeper's job, in which a page of forked workers counts once."""
    rows, own = living(), os.getsid(0)
    sizes = {row.pid: _size_in(row.pid, "status") for row in rows}

    def take_size(session: int) -> int:
        """Shares are slow to read, and a job's neighbors die if it is stopped too late."""
        family = family_of(rows, lambda row: row.session == session)
        resident = {row.pid: sizes.pop(row.pid, 0) for row in family}
        return sum(_size_in(pid, "smaps_rollup") or size for pid, size in resident.items())

    own_bytes, others = take_size(own), filter(_is_keepers, {row.session for row in rows} - {own})
    return Weight(own_bytes, max(map(take_size, others), default=0), max(sizes.values(), default=0))


def _room(settings: Mapping[str, float]) -> tuple[int, int]:
    """Return the bytes until a keeper acts, and the total of the machine or its container."""
    in_container = (*group_memory(_CGROUP, ""), *group_memory(_CGROUP, "memory"))
    total_bytes, free_bytes = min([machine_memory(), *in_container])
    return limit_bytes(settings, total_bytes) - (total_bytes - free_bytes), total_bytes


async def guard(settings: Mapping[str, float], kill: Callable[[Weight], None]) -> None:
    """Call `kill` if this keeper's job is about to make Ray act. Cancel it when the job is gone."""
    while settings["memory_monitor_refresh_ms"]:
        spare_bytes, total_bytes = _room(settings)
        pause_s = min(max(spare_bytes / _FASTEST_BYTES_PER_S, _LOOK_S[0]), _LOOK_S[1])
        if spare_bytes <= 0:
            pause_s = _WEIGH_S
            if is_greedy(weight := weigh(), total_bytes):
                await _kill_in_turn(settings, partial(kill, weight))
        await asyncio.sleep(pause_s)


async def _kill_in_turn(settings: Mapping[str, float], kill: Callable[[], None]) -> None:
    """A dying job seems small before its memory is free, so no other keeper may act meanwhile."""
    with suppress(OSError), socket.socket(socket.AF_UNIX) as turn:
        turn.bind(_TURN)
        if _room(settings)[0] <= 0:
            kill()
            await asyncio.Event().wait()
