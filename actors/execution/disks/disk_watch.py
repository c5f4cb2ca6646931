"""The actor that measures the node's disks, and stops new work before they are full.

At the floor, the replica rejects new work and the scheduler claims none. Running jobs can still
finish and deletions still succeed, which they couldn't on a completely full disk. Every measurement
is reported again, so the node recovers once there is free space.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

import msgspec

from actors import addresses
from actors.core.disk.disk_users import Disks
from actors.execution.scheduler import DisksMeasured
from actors.runtime import After, Context, Effect, Effects, Tell, ThreadActor, handles
from actors.store.replica_messages import DiskRoom

_LOOK_EVERY_S: Final = 2.0


class _Look(msgspec.Struct, frozen=True):
    pass


class DiskWatch(ThreadActor):
    """One per node. `measure` may block, and so may `on_measured`, which gets each result.

    `on_gone` is called, and nothing checked any more, when the data directory is not there.
    """

    def __init__(
        self,
        measure: Callable[[], Disks],
        on_measured: Callable[[Disks], None],
        on_gone: Callable[[], None],
    ) -> None:
        super().__init__()
        self._measure = measure
        self._on_measured = on_measured
        self._on_gone = on_gone

    def on_start(self) -> Effects:
        """Look at once: a node may come back on a disk that others have filled."""
        return self._look()

    @handles(_Look)
    def look(self, message: _Look, context: Context) -> Effects:
        """Look again."""
        return self._look()

    def _look(self) -> Iterator[Effect]:
        try:
            disks = self._measure()
        except FileNotFoundError:
            self._on_gone()
            return
        self._on_measured(disks)
        yield After(_LOOK_EVERY_S, _Look(), key="look")
        yield Tell(addresses.REPLICA, DiskRoom(not disks.data.is_full))
        yield Tell(addresses.SCHEDULER, DisksMeasured(disks))
