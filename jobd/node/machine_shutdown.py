"""Let jobs save their work when the node stops with its machine.

If only the node stops, its jobs keep running.
"""

from __future__ import annotations

import asyncio
import logging
import subprocess
from typing import Final

from actors import addresses, limits
from actors.core.job.attempt.slot import stops_with_machine
from actors.core.scheduling.waiting import spec_of
from actors.execution.slot import MachineStops
from actors.execution.supervisor_link import SupervisorLink
from actors.model import keys
from jobd.node.wiring.node import Node

_log: Final = logging.getLogger(__name__)
_ASK_S: Final = 2.0
_COMMIT_S: Final = 5.0
_LOOK_S: Final = 0.1


async def stop_jobs_at_shutdown(node: Node) -> None:
    """If the machine is shutting down, stop its jobs, and wait until that has been recorded."""
    if not _has_attempts_to_await(node) or not await asyncio.to_thread(_is_shutting_down):
        return
    _log.info("the machine is shutting down, so its jobs are being stopped")
    node.host.tell(addresses.SCHEDULER, MachineStops())
    deadline_s = node.host.clock.monotonic_s() + limits.SHUTDOWN_GRACE_S + _COMMIT_S
    while _has_attempts_to_await(node):
        if node.host.clock.monotonic_s() > deadline_s:
            _log.warning("the end of some attempts can't be recorded until the node is back")
            return
        await asyncio.sleep(_LOOK_S)


def _has_attempts_to_await(node: Node) -> bool:
    attempts = node.state.scan(keys.ATTEMPTS)
    own = (key for key, entry in attempts if entry.record.node == node.peers.node)
    return any(_is_awaited(node, attempt) for attempt in own)


def _is_awaited(node: Node, attempt: str) -> bool:
    spec = spec_of(node.state, keys.attempt_parts(attempt)[0])
    if not stops_with_machine(spec):
        return False
    if node.peers.in_contact or spec.executor not in node.ports:
        return True
    # Without a majority nothing can be recorded, so only the job's exit is worth the wait.
    link = node.actors.get(addresses.supervisor(spec.executor), SupervisorLink)
    return not link.has_ended(attempt)


def _is_shutting_down() -> bool:
    command = ("systemctl", "is-system-running")
    try:
        said = subprocess.run(command, capture_output=True, timeout=_ASK_S, check=False)  # noqa: S603
    except (OSError, subprocess.TimeoutExpired):
        return False
    return said.stdout.strip() == b"stopping"
