"""Tell the scheduler which of the node's listed devices are connected."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

import msgspec

from actors import addresses
from actors.model.devices import NodeDevices
from actors.runtime import After, Context, Effect, Effects, LoopActor, Tell, handles

_INTERVAL_S: Final = 1.0


class _LookForDevices(msgspec.Struct, frozen=True):
    pass


class DeviceWatch(LoopActor):
    """One per node that lists devices. `find` reads only /dev, so it never waits for a disk."""

    def __init__(self, find: Callable[[], NodeDevices]) -> None:
        super().__init__()
        self._find = find

    def on_start(self) -> Iterator[Effect]:
        """Report the devices even if they are unchanged, because the scheduler may be new."""
        yield Tell(addresses.SCHEDULER, self._find())
        yield After(_INTERVAL_S, _LookForDevices(), key="look")

    @handles(_LookForDevices)
    def look(self, message: _LookForDevices, context: Context) -> Effects:
        """Report the devices again."""
        return self.on_start()
