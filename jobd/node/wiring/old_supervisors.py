"""Replace the job supervisors of an earlier installation once they are idle.

A supervisor that was busy during an upgrade would otherwise keep its code, and its environment on
the disk, until the node's next start. A pool's supervisor is replaced only on a standby, where it
would later adopt attempts of a newer release. A release that was rolled back may also leave a
supervisor that hangs, and whose lock keeps out every other supervisor.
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
from actors.backends.job_supervisor.endpoint import may_hold_attempts, run_directory
from actors.backends.job_supervisor.origin import is_from_elsewhere
from actors.backends.job_supervisor.spool import attempt_of
from actors.core.spec.job_types import JOB_TYPES
from actors.execution.pool_link import PoolLink
from actors.execution.scheduler import Scheduler
from actors.execution.supervisor_link import LinkLost, Reach, SupervisorLink, Unreached
from actors.runtime import LoopHost
from jobd.node.wiring.actors import PinnedActors
from jobd.system.process_tree import holds

_log: Final = logging.getLogger(__name__)
_LOOK_S: Final = 30.0
_SETTLE_S: Final = 0.5


async def replace_old_supervisors(host: LoopHost, actors: PinnedActors, data: Path) -> None:
    """Connect again to each idle supervisor from elsewhere, which makes the client replace it."""

    def scheduler() -> Scheduler:
        return actors.get(addresses.SCHEDULER, Scheduler)

    def idle_pid(executor: str) -> int | None:
        link = actors.get(addresses.supervisor(executor), SupervisorLink)
        return None if scheduler().has_holders(executor) else link.idle_pid

    while True:
        await asyncio.sleep(_LOOK_S)
        for executor, job_type in JOB_TYPES.items():
            await _kill_if_silent(actors, executor, data / job_type.directory)
            pid = idle_pid(executor)
            if pid is None or not await asyncio.to_thread(is_from_elsewhere, pid):
                continue
            # A claim names the supervisor's instance, so none may be under way when that ends.
            host.tell(addresses.SCHEDULER, Unreached(executor))
            await asyncio.sleep(_SETTLE_S)
            may_claim = scheduler().may_claim_for(executor)
            is_safe = idle_pid(executor) == pid and not may_claim
            message = LinkLost() if is_safe else Reach(is_reached=True)
            host.tell(addresses.supervisor(executor), message)
        for address, link in actors.of_kind(PoolLink).items():
            pid = link.standby_pid
            if pid and await asyncio.to_thread(is_from_elsewhere, pid) and link.standby_pid:
                host.tell(address, LinkLost())


async def _kill_if_silent(actors: PinnedActors, executor: str, data: Path) -> None:
    """Kill a supervisor from elsewhere that doesn't answer, unless it has attempts."""

    def is_silent() -> bool:
        return actors.get(addresses.supervisor(executor), SupervisorLink).instance is None

    pid = await asyncio.to_thread(_without_attempts, data) if is_silent() else None
    if pid is not None and is_silent():
        _log.warning("killing the %s supervisor of another release, which hangs", executor)
        with suppress(OSError):
            os.kill(pid, signal.SIGKILL)


def _without_attempts(data: Path) -> int | None:
    """Return the supervisor in a folder, if it is from elsewhere and its spool is empty."""
    with suppress(OSError):
        if may_hold_attempts(data) and not any(attempt_of(e.name) for e in data.glob("spool/*")):
            lock = {str(run_directory(data.resolve()) / "jobs.lock")}
            pids = (int(entry.name) for entry in Path("/proc").glob("[0-9]*"))
            return next((pid for pid in pids if holds(pid, lock) and is_from_elsewhere(pid)), None)
    return None
