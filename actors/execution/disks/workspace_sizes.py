"""Keep the sizes of a node's workspaces up to date while its disk is low, for its conditions."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from typing import Final

from actors.core.disk.disk_users import DiskItem
from actors.core.disk.usage import DiskUsage
from actors.core.disk.workspace_paths import WorkspaceUsage
from actors.errors import JobdError
from actors.runtime import Clock

_log: Final = logging.getLogger(__name__)
_AGAIN_S: Final = 600.0  # a disk may stay low for months, and a workspace may have many files


class WorkspaceSizes:
    """One per node. Any thread may read `latest`."""

    def __init__(self, items: Callable[[], Awaitable[Sequence[DiskItem]]], clock: Clock) -> None:
        self._items = items
        self._clock = clock
        self._measuring: asyncio.Task[None] | None = None
        self._free_bytes = 0  # of the disk, at the last measurement
        self._again_s = 0.0
        self.latest: tuple[WorkspaceUsage, ...] = ()

    async def refresh(self, disk: DiskUsage) -> None:
        """Return once `latest` fits a low disk."""
        if self._measuring is None or (self._measuring.done() and self._is_outdated(disk)):
            self._free_bytes, self._again_s = disk.free_bytes, self._clock.monotonic_s() + _AGAIN_S
            self._measuring = asyncio.ensure_future(self._measure())
        await asyncio.wait([self._measuring])

    def _is_outdated(self, disk: DiskUsage) -> bool:
        has_changed = abs(disk.free_bytes - self._free_bytes) > disk.floor_bytes // 10
        return has_changed or self._clock.monotonic_s() >= self._again_s

    async def _measure(self) -> None:
        try:
            self.latest = tuple(item.usage for item in await self._items() if item.usage)
        except JobdError as error:
            _log.warning("the workspaces can't be measured: %s", error.message)

    def expire(self) -> None:
        """Let the next `refresh` measure again."""
        self._again_s = 0.0

    def close(self) -> None:
        """Stop measuring."""
        if self._measuring is not None:
            self._measuring.cancel()
