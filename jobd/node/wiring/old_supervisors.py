"""Replace the job supervisors of an earlier installation once they are idle.

A supervisor that was busy during an upgrade would otherwise keep its code, and its environment on
the disk, until the node's next start. A pool's supervisor waits for that start.
"""

from __future__ import annotations

import asyncio
from typing import Final

from actors import addresses
from actors.backends.job_supervisor.origin import is_from_elsewhere
from actors.core.spec.job_types import JOB_TYPES
from actors.execution.supervisor_link import LinkLost, Reach, Unreached
from actors.runtime import LoopHost
from jobd.node.wiring.actors import PinnedActors

_LOOK_S: Final = 30.0
_SETTLE_S: Final = 0.5


async def replace_old_supervisors(host: LoopHost, actors: PinnedActors) -> None:
    """Connect again to each idle supervisor from elsewhere, which makes the client replace it."""

    def idle_pid(executor: str) -> int | None:
        link, scheduler = actors[addresses.supervisor(executor)], actors[addresses.SCHEDULER]
        return None if scheduler.has_holders(executor) else link.idle_pid

    while True:
        await asyncio.sleep(_LOOK_S)
        for executor in JOB_TYPES:
            pid = idle_pid(executor)
            if pid is None or not await asyncio.to_thread(is_from_elsewhere, pid):
                continue
            # A claim names the supervisor's instance, so none may be under way when that ends.
            host.tell(addresses.SCHEDULER, Unreached(executor))
            await asyncio.sleep(_SETTLE_S)
            may_claim = actors[addresses.SCHEDULER].may_claim_for(executor)
            is_safe = idle_pid(executor) == pid and not may_claim
            message = LinkLost() if is_safe else Reach(is_reached=True)
            host.tell(addresses.supervisor(executor), message)
