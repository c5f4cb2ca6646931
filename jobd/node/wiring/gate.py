"""Hold a node's actors and requests until its gate opens (`actors/core/upgrade/gate.py`)."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from actors import addresses, limits
from actors.core.store.level import check_level
from actors.core.store.view import View
from actors.core.upgrade import gate
from actors.errors import DataDirectory, JobdError
from actors.runtime.engine.engine import Engine

_log: Final = logging.getLogger(__name__)
_UNHELD: Final = frozenset(
    {
        # The store, and the node's disks.
        addresses.LOG,
        addresses.IMAGE,
        addresses.EVENT_BUS,
        addresses.REPLICA,
        addresses.DISK_WATCH,
        addresses.TOPIC_JOURNAL,
        addresses.TOPIC_WRITER,
        # The node's place in its cluster.
        addresses.DETECTOR,
        addresses.DIALLER,
        addresses.FORMATION,
        addresses.JOIN,
        addresses.SNAPSHOTS,
        addresses.INCOMING,
        addresses.EXECUTION,
        addresses.AGENT,
        # A worker's way to a restored cluster, whose node has no certificate yet.
        addresses.RUN_LOG,
        addresses.CARRYOVER,
        addresses.CERTIFICATES,
        # The API, and the transfer of a release to a member.
        addresses.API,
        addresses.DIRECTORY,
        addresses.WAKEUPS,
        addresses.AUDIT,
        addresses.FILES,
        addresses.KEEP_AWAKE,
    }
)


class Gate:
    """Make it before any actor is spawned. `fail` ends the node, whose actors are under `root`."""

    def __init__(
        self,
        host: Engine,
        view: View,
        node: str,
        fail: Callable[[JobdError], None],
        root: str = "",
    ) -> None:
        self._host = host
        self._view = view
        self._node = node
        self._fail = fail
        self._root = root
        self._warned = ""
        self.opened = asyncio.Event()
        host.supervision.hold(root, but=_UNHELD)
        self.follow_level()

    def follow_level(self) -> None:
        """Open at the floor, and end the node at a level that it can't read."""
        try:
            check_level(self._view)
        except DataDirectory as error:
            self._fail(error)
            return
        if gate.is_open(self._view):
            self.opened.set()
            self._host.supervision.release(self._root)
        elif (warning := gate.warning(self._view, self._node)) not in ("", self._warned):
            self._warned = warning
            _log.warning("%s", warning)

    @property
    def waits_for(self) -> str:
        """What keeps the gate closed, or an empty string."""
        return "" if self.opened.is_set() else gate.waits_for(self._awaited)

    @property
    def _awaited(self) -> list[str]:
        return gate.awaited(self._view, self._node)

    async def let_through(self) -> None:
        """Let a request pass. It waits for a gate that is about to open. Raises Unavailable."""
        if not self.opened.is_set() and not self._awaited:
            with suppress(TimeoutError):
                await asyncio.wait_for(self.opened.wait(), limits.LEVEL_WAIT_S)
        if not self.opened.is_set():
            raise gate.refusal(self._view, self._awaited)
