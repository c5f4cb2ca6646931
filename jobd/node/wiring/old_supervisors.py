"""Get rid of the job supervisors of an earlier installation that don't leave by themselves.

A pool's supervisor is replaced only on a standby, where it would later adopt attempts of a newer
release. A release that was rolled back may also leave a supervisor that hangs, and whose lock keeps
out every other supervisor.
"""

from __future__ import annotations

import asyncio
import logging
import os
import signal
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors import addresses
from actors.backends.spool.endpoint import LOCKS, may_hold_attempts
from actors.backends.spool.spool import attempt_of
from actors.core.spec.job_types import JOB_TYPES
from actors.execution.pool_link import PoolLink
from actors.execution.supervisor_link import LinkLost, SupervisorLink
from actors.runners.job_supervisor.origin import is_from_elsewhere
from actors.runtime import LoopHost
from jobd.node.wiring.actors import PinnedActors
from jobd.system.process_tree import holds

_log: Final = logging.getLogger(__name__)
_LOOK_S: Final = 30.0


async def replace_old_supervisors(host: LoopHost, actors: PinnedActors, data: Path) -> None:
    """Kill those that hang, and connect again to those of pools so that they are replaced."""
    while True:
        await asyncio.sleep(_LOOK_S)
        for executor, job_type in JOB_TYPES.items():
            await _kill_if_silent(actors, executor, data / job_type.directory)
        for address, link in actors.of_kind(PoolLink).items():
            pid = link.standby_pid
            if pid and await asyncio.to_thread(is_from_elsewhere, pid) and link.standby_pid:
                host.tell(address, LinkLost())


async def _kill_if_silent(actors: PinnedActors, executor: str, data: Path) -> None:
    """Kill a supervisor from elsewhere that doesn't answer, unless it has attempts."""

    def is_silent() -> bool:
        return actors.get(addresses.supervisor(executor), SupervisorLink).is_silent

    pid = await asyncio.to_thread(_without_attempts, data) if is_silent() else None
    if pid is not None and is_silent():
        _log.warning("killing the %s supervisor of another release, which hangs", executor)
        with suppress(OSError):
            os.kill(pid, signal.SIGKILL)


def _without_attempts(data: Path) -> int | None:
    """Return the supervisor in a folder, if it is from elsewhere and its spool is empty."""
    with suppress(OSError):
        if may_hold_attempts(data) and not any(attempt_of(e.name) for e in data.glob("spool/*")):
            lock = set(map(str, data.resolve().glob(LOCKS)))
            pids = (int(entry.name) for entry in Path("/proc").glob("[0-9]*"))
            return next((pid for pid in pids if holds(pid, lock) and is_from_elsewhere(pid)), None)
    return None
