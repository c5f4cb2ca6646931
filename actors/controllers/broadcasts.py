"""The controller for broadcasts: starts their jobs and combines the outputs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import ClassVar, Final

import msgspec

from actors.controllers.home import Home
from actors.core import broadcast
from actors.core.cluster.peers import Peers
from actors.core.history.history_port import ReduceQuery
from actors.core.job.work import parent_of
from actors.core.placement import NodeRoom
from actors.core.records import buckets
from actors.core.store.view import Change, Entry, View
from actors.core.timing.due import earliest
from actors.model import keys
from actors.model.broadcast import Broadcast
from actors.runtime import Context, Effects, handles

# Open broadcasts are polled, because a new node's labels arrive in heartbeats, not in the store.
_LOOK_MS: Final = 1_000
_WHILE_IDLE: Final = ("broadcast", "session")


class QueryAnswer(msgspec.Struct, frozen=True):
    """The answer to the query of a broadcast; None if it couldn't be run and is to be repeated."""

    system_lane: ClassVar[bool] = True
    key: str
    queried: broadcast.Queried | None


class BroadcastHome(Home):
    """One per node. `query` runs SQL beside the loop; a `QueryAnswer` follows."""

    kinds: ClassVar = (keys.BROADCASTS,)
    follows: ClassVar = (*_WHILE_IDLE, "job")
    per_turn: ClassVar = 8

    def __init__(
        self,
        view: View,
        peers: Peers,
        *,
        rooms: Callable[[], Iterable[NodeRoom]],
        query: Callable[[str, ReduceQuery], None],
    ) -> None:
        super().__init__(view, peers)
        self._rooms = rooms
        self._query = query
        self._open: set[str] = set()
        self._queries: dict[str, broadcast.Queried | None] = {}  # None: under way

    # -- the feed

    def needed(self) -> tuple[str, ...]:
        """Follow jobs only while a broadcast is open."""
        return self.follows if self._open else _WHILE_IDLE

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        self._open.clear()
        self._queries.clear()
        return super().rescan()

    def changed(self, change: Change) -> Effects:
        """Look at a broadcast that has changed, or whose job has."""
        if self._open and (key := parent_of(self.view, change.key)) in self._open:
            self.update(key)
        return super().changed(change)

    def update(self, key: str) -> None:
        """Update what is derived from a broadcast, which is new, has changed or is gone."""
        super().update(key)
        if self.due_at(key) is not None:
            self._open.add(key)
            return
        self._open.discard(key)
        self._queries.pop(key, None)

    def _entry(self, key: str) -> Entry[Broadcast] | None:
        return self.view.get(key) if keys.is_under(key, keys.BROADCASTS) else None

    # -- deciding

    def due_at(self, key: str) -> int | None:
        """Return that an open broadcast is due at once: `act` finds out what there is to do."""
        entry = self._entry(key)
        return None if entry is None or broadcast.is_settled(self.view, entry.record) else 0

    def act(self, key: str, now_ms: int) -> Effects:
        """Submit what is next, or run the query that the broadcast waits for."""
        entry = self._entry(key)
        if entry is None or key not in self._open or self.undecided(key):
            return None
        txn = broadcast.advance(
            self.view,
            keys.last(key),
            broadcast.nodes_of(self.view, self._peers, self._rooms(), now_ms),
            now_ms=now_ms,
            new_id=lambda: buckets.mint(self.view, now_ms, self.rng.getrandbits(80)),
            queried=self._queries.get(key),
        )
        if txn is not None:
            return self.submit(key, txn)
        self._turns.set(key, earliest(broadcast.next_ms(entry.record, now_ms), now_ms + _LOOK_MS))
        if key not in self._queries and (query := broadcast.query_of(self.view, entry.record)):
            self._queries[key] = None
            self._query(key, query)
        return None

    @handles(QueryAnswer)
    def query_answered(self, message: QueryAnswer, context: Context) -> Effects:
        """End a broadcast with the answer to its query."""
        if message.queried is None or message.key not in self._open:
            self._queries.pop(message.key, None)
            return None
        self._queries[message.key] = message.queried
        self.update(message.key)
        return self.decide()
