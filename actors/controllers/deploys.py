"""The controller for deploys (`actors/core/deploy/progress.py`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import ClassVar, Final

from actors.controllers.home import Home
from actors.core.cluster.peers import Peers
from actors.core.deploy import progress
from actors.core.job.apps.deployed import unchecked_deploy
from actors.core.placement import NodeRoom
from actors.core.records import buckets
from actors.core.store.txn import Txn
from actors.core.store.view import Change, View
from actors.model import keys
from actors.runtime import Effects

_WHILE_IDLE: Final = ("deploy", "session", "node", "pool")


class DeployHome(Home):
    """One per node. `rooms` returns the live nodes."""

    kinds: ClassVar = (keys.DEPLOYS,)
    follows: ClassVar = (*_WHILE_IDLE, "job")
    per_turn: ClassVar = 8

    def __init__(self, view: View, peers: Peers, rooms: Callable[[], Iterable[NodeRoom]]) -> None:
        super().__init__(view, peers)
        self._rooms = rooms
        self._checking: dict[str, set[str]] = {}  # deploy → the keys of its jobs

    def needed(self) -> tuple[str, ...]:
        """Follow jobs only while a check has one."""
        return self.follows if any(self._checking.values()) else _WHILE_IDLE

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        self._checking.clear()
        return super().rescan()

    def changed(self, change: Change) -> Effects:
        """Look at a deploy that has changed, or whose job or nodes have."""
        is_of_node = change.key.startswith((keys.SESSIONS, keys.NODES, keys.POOLS))
        for key, jobs in list(self._checking.items()):
            if is_of_node or change.key in jobs:
                self.update(key)
        return super().changed(change)

    def update(self, key: str) -> None:
        """Note the jobs for which a deploy waits."""
        self._checking.pop(key, None)
        if deploy := unchecked_deploy(self.view, keys.last(key)):
            self._checking[key] = {keys.job(each.job) for each in deploy.checks if each.job}
        super().update(key)

    def due_at(self, key: str) -> int | None:
        """Return when a deploy's next step is due."""
        return progress.due_at(self.view, keys.last(key), list(self._rooms()))

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return a deploy's next step."""
        return progress.advance(
            self.view,
            keys.last(key),
            list(self._rooms()),
            now_ms,
            lambda: buckets.mint(self.view, now_ms, self.rng.getrandbits(80)),
        )
