"""The actor that keeps the disk from filling up, by deleting old data and then rejecting work.

At `DISK_LOW_FLOORS` times the floor, it has spare copies of file sets evicted, and then the
oldest job logs deleted, until usage falls below that. At the floor, the replica rejects new
work, but running jobs can still finish and deletions still succeed, which they couldn't on a
completely full disk. Every check tests both thresholds again, so the node recovers once there is
free space.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

import msgspec

from actors import addresses
from actors.core.storage.ports import DiskUsage
from actors.execution.run_log import MakeRoom
from actors.files.messages import EvictFiles
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    Tell,
    ThreadActor,
    handles,
)
from actors.store.replica_messages import Room

_LOOK_EVERY_S: Final = 2.0


class _Look(msgspec.Struct, frozen=True):
    pass


class DiskWatch(ThreadActor):
    """One per node. `usage` asks the file system of the data directory, and may block.

    `on_gone` is called, and nothing checked any more, when that directory is not there.
    """

    def __init__(self, usage: Callable[[], DiskUsage], on_gone: Callable[[], None]) -> None:
        super().__init__()
        self._usage = usage
        self._on_gone = on_gone
        self._over_bytes = 0
        self._is_evicting = False

    def on_start(self) -> Effects:
        """Look at once: a node may come back on a disk that others have filled."""
        return self._look()

    @handles(_Look)
    def look(self, message: _Look, context: Context) -> Effects:
        """Look again."""
        return self._look()

    @handles(Answered, Failed)
    def evicted(self, message: Answered | Failed, context: Context) -> Effects:
        """Delete job logs if no file set could be evicted."""
        self._is_evicting = False
        is_freed = isinstance(message, Answered) and message.value > 0
        if is_freed or not self._over_bytes:
            return None
        return [Tell(addresses.RUN_LOG, MakeRoom(self._over_bytes))]

    def _look(self) -> Iterator[Effect]:
        try:
            disk = self._usage()
        except FileNotFoundError:
            self._on_gone()
            return
        yield After(_LOOK_EVERY_S, _Look(), key="look")
        yield Tell(addresses.REPLICA, Room(not disk.is_full))
        self._over_bytes = disk.excess_bytes
        if self._over_bytes and not self._is_evicting:
            self._is_evicting = True
            yield Ask(addresses.FILES, EvictFiles(self._over_bytes), tag=None)
