"""Let the jobs with a checkpoint save their work when the node stops with its machine.

If only the node stops, its jobs keep running.
"""

from __future__ import annotations

import asyncio
import logging
import subprocess
from typing import Final

from actors import addresses, limits
from actors.core.scheduling.waiting import spec_of
from actors.core.store.view import View
from actors.execution.slot import MachineStops
from actors.model import keys
from actors.runtime import LoopHost

_log: Final = logging.getLogger(__name__)
_ASK_S: Final = 2.0
_COMMIT_S: Final = 5.0
_LOOK_S: Final = 0.1


async def requeue_at_shutdown(host: LoopHost, view: View, node: str) -> None:
    """If the machine is shutting down, interrupt those jobs, and wait until they are requeued."""
    if not _has_checkpointed_attempts(view, node) or not await asyncio.to_thread(_is_shutting_down):
        return
    _log.info("the machine is shutting down, so jobs with a checkpoint are being requeued")
    host.tell(addresses.SCHEDULER, MachineStops())
    deadline_s = host.clock.monotonic_s() + limits.SHUTDOWN_GRACE_S + _COMMIT_S
    while _has_checkpointed_attempts(view, node):
        if host.clock.monotonic_s() > deadline_s:
            _log.warning("some jobs can't be requeued until the node is back")
            return
        await asyncio.sleep(_LOOK_S)


def _has_checkpointed_attempts(view: View, node: str) -> bool:
    own = (key for key, entry in view.scan(keys.ATTEMPTS) if entry.record.node == node)
    return any(spec_of(view, keys.attempt_parts(key)[0]).checkpoint is not None for key in own)


def _is_shutting_down() -> bool:
    command = ("systemctl", "is-system-running")
    try:
        said = subprocess.run(command, capture_output=True, timeout=_ASK_S, check=False)  # noqa: S603
    except (OSError, subprocess.TimeoutExpired):
        return False
    return said.stdout.strip() == b"stopping"
