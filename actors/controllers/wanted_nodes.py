"""Emits `jobd:node:wanted` for the absent nodes that this node owns.

It polls the scheduler's queue while a node is away, which keeps it off the path of every job.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import ClassVar, Final

import msgspec

from actors.core.cluster.peers import Peers
from actors.core.ownership.homes import Homes
from actors.core.scheduling.wanted import awaited, wakeable, want
from actors.core.store.view import Change, View
from actors.model import keys
from actors.model.spec import JobSpec
from actors.runtime import After, Context, Effect, Effects, handles
from actors.store.store_actor import StoreActor

_LOOK_S: Final = 1.0


class _Look(msgspec.Struct, frozen=True):
    pass


class WantedNodes(StoreActor):
    """One per node. `pending` yields the id and the spec of each kind of waiting job."""

    follows: ClassVar = ("node", "session")

    def __init__(
        self, view: View, peers: Peers, pending: Callable[[], Iterable[tuple[str, JobSpec]]]
    ) -> None:
        super().__init__(view)
        self._peers = peers
        self._homes = Homes(view, peers)
        self._pending = pending
        self._will_look = False

    def rescan(self) -> Effects:
        """Derive nothing: each look reads the view."""
        return None

    def changed(self, change: Change) -> Effects:
        """Derive nothing."""
        return None

    def decide(self) -> Iterator[Effect]:
        """Plan the next look, if a node is away."""
        if not self._will_look and wakeable(self.view):
            self._will_look = True
            yield After(_LOOK_S, _Look(), key="look")

    @handles(_Look)
    def look(self, message: _Look, context: Context) -> Iterator[Effect]:
        """Announce the nodes that are due, and for which work waits."""
        self._will_look, now_ms = False, self.clock.now_ms()
        due = {
            node
            for node, from_ms in wakeable(self.view).items()
            if from_ms <= now_ms and self._homes.rank(keys.node(node)) == 0
        }
        if due and self._peers.keeps_time:
            for node, job_id in awaited(self.view, self._pending(), now_ms).items():
                if node in due:
                    yield from self.submit(node, want(self.view, node, job_id, now_ms))
        yield from self.decide()
