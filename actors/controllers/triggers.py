"""The actor for event triggers, which starts a job or a run exactly once for each matching event.

It handles `trigger/` records, hooks that start work, and steps that wait for an event.
`actors/core/trigger/firing.py` and `actors/core/dag/wait.py` make the decisions, and
`actors/controllers/event_reader.py` determines when they are made.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from actors.controllers.event_reader import EventReader
from actors.core.cluster.peers import Peers
from actors.core.dag.wait import end_search, skip_lost_events, take_event
from actors.core.records import buckets
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.trigger import SearchResult, fire, fires_for, may_fire
from actors.core.trigger.filter_edits import Record
from actors.core.trigger.namesakes import is_namesake_step
from actors.model import keys
from actors.model.event import Event, Place
from actors.model.hook import HookRecord
from actors.model.keys import Key
from actors.runtime import Effect, Effects


class Triggers(EventReader):
    """One per node."""

    kinds: ClassVar = (keys.TRIGGERS, keys.HOOKS, keys.WAITS)
    follows: ClassVar = ("trigger", "hook", "wait", "session")

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__(view, peers)
        self._overdue: set[Key[Record]] = set()  # the waits of steps that are about to time out

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        self._overdue = {key for key, entry in self.view.scan(keys.WAITS) if entry.record.paused}
        return super().rescan()

    def update(self, key: str) -> None:
        """Update what is derived from a record, which is new, has changed or is gone."""
        super().update(key)
        self._overdue.discard(key)
        if keys.is_under(key, keys.WAITS) and (entry := self.view.get(key)) and entry.record.paused:
            self._overdue.add(key)

    def decide(self) -> Iterator[Effect]:
        """Also end the searches of overdue steps."""
        now_ms = self.clock.now_ms()
        for key in sorted(self._overdue):
            if key not in self._turns and not self.undecided(key) and self._end(key, now_ms):
                self._turns.set(key, now_ms)
        return super().decide()

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return the transaction for the events that were found, or for the end of a search."""
        return self._end(key, now_ms) or super().due(key, now_ms)

    def _end(self, key: str, now_ms: int) -> Txn | None:
        if not keys.is_under(key, keys.WAITS) or key not in self._overdue:
            return None
        if key in self._watching.matched or not self.view.get(key):
            return None
        return end_search(self.view, key, self._watching.place(key), now_ms)

    def watches(self, key: str, record: Record) -> bool:
        """Return whether a record is an event trigger, a step's wait, or a hook with a target."""
        if key.startswith(keys.WAITS):
            return True
        if isinstance(record, HookRecord):
            return record.target is not None and not record.disabled
        is_live = may_fire(self.view, key, record.fires, self.clock.now_ms())
        return record.events is not None and record.target is not None and is_live

    def wants(self, key: str, record: Record, event: Event) -> bool:
        """Return whether the record's types and filter match an event."""
        return fires_for(record, event) and not is_namesake_step(self.view, record, event)

    def respond(
        self, key: Key[Record], matched: list[Event], upto: Place, now_ms: int
    ) -> Txn | None:
        """Return what starts the target of a record, or gives a waiting step its event."""
        if key.startswith(keys.WAITS):
            return take_event(self.view, key, matched, now_ms)
        return fire(
            self.view,
            key,
            SearchResult(matched, upto),
            new_id=lambda: self._mint(now_ms),
            now_ms=now_ms,
        )

    def report_gap(self, key: Key[Record], floor: Place, now_ms: int) -> Txn | None:
        """Report a gap in a step's search on that step."""
        if key.startswith(keys.WAITS):
            return skip_lost_events(self.view, key, floor, now_ms)
        return super().report_gap(key, floor, now_ms)

    def _mint(self, now_ms: int) -> str:
        """Return a new id, of a time in which jobs are accepted."""
        return buckets.mint(self.view, now_ms, self.rng.getrandbits(80))
