"""The controller for schedules: starts each scheduled run the moment it is due.

A run that waits for an earlier job is reconsidered when the change feed shows that job finishing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import ClassVar, Final

from actors.controllers.home import Home
from actors.core import schedule
from actors.core.cluster.hold import is_on_hold
from actors.core.cluster.peers import Peers
from actors.core.schedule.fire import rewound, waits_for
from actors.core.store.txn import Committed, Result, Txn
from actors.core.store.view import Change, Entry, View
from actors.model import keys
from actors.runtime import Effect, Effects

_STARTED: Final = ("job/", "run/")
_WHILE_IDLE: Final = ("schedule", "session")


class ScheduleHome(Home):
    """One per node; a node alone is the home of every schedule."""

    grows = True
    kinds: ClassVar = (keys.SCHEDULES,)
    follows: ClassVar = (*_WHILE_IDLE, "job", "run")
    per_turn = 8  # a decision takes about 0.3 ms
    longest_timer_s = 5.0  # the wall clock may step, by a sleep too, and fires are to be on time

    def __init__(self, view: View, peers: Peers, observe_lateness: Callable[[float], None]) -> None:
        """`observe_lateness` is told how late (in seconds) a fire of this node was durable."""
        super().__init__(view, peers)
        self._observe_lateness = observe_lateness
        self._waiting: dict[str, set[str]] = {}  # job or run → schedules that wait for its end
        self._waits: dict[str, tuple[str, ...]] = {}
        self._submitted: dict[str, Txn] = {}
        self._has_retimed = False

    # -- the feed

    def needed(self) -> tuple[str, ...]:
        """Follow jobs and runs only while a schedule waits for the end of one."""
        return self.follows if self._waiting else _WHILE_IDLE

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        self._waiting.clear()
        self._waits.clear()
        return super().rescan()

    def changed(self, change: Change) -> Effects:
        """Update what is derived from a changed key."""
        if change.key.startswith(_STARTED):
            for key in list(self._waiting.get(keys.last(change.key), ())):
                self.update(key)
        return super().changed(change)

    def update(self, key: str) -> None:
        """Update what is derived from a schedule, which is new, has changed or is gone."""
        super().update(key)
        entry = self.view.get(key) if keys.is_under(key, keys.SCHEDULES) else None
        waits = waits_for(entry.record) if entry is not None else ()
        for started in self._waits.pop(key, ()):
            behind = self._waiting.get(started, set())
            behind.discard(key)
            if not behind:
                self._waiting.pop(started, None)
        if waits:
            self._waits[key] = waits
        for started in waits:
            self._waiting.setdefault(started, set()).add(key)

    # -- deciding

    def due_at(self, key: str) -> int | None:
        """Return when a schedule fires next."""
        return schedule.due_at(self.view, key)

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return what is due for a schedule now."""
        txn = schedule.due(self.view, key, now_ms=now_ms)
        if txn is not None:
            self._submitted[key] = txn
        return txn

    def decide(self) -> Iterator[Effect]:
        """Fire what is due, unless the cluster is on hold."""
        yield from [self.look_again()] if is_on_hold(self.view) else super().decide()

    def decided(self, entity: str, result: Result) -> Effects:
        """Derive the schedule's time again, and report how late a fire of this node was."""
        txn = self._submitted.pop(entity, None)
        if txn is not None and isinstance(result, Committed):
            self._observe(txn)
        return super().decided(entity, result)

    def refused(self, entity: str) -> None:
        """Keep the schedule due: its transaction was not ordered (the disk is full)."""
        self._submitted.pop(entity, None)
        super().refused(entity)

    def _observe(self, txn: Txn) -> None:
        for event in txn.events:
            if event.type == "jobd:schedule:fired" and not event.data["reason"]:
                took_ms = self.clock.now_ms() - txn.now_ms
                self._observe_lateness((event.data["late_ms"] + took_ms) / 1000)

    # -- reconcile

    def check(self, key: str, entry: Entry[object]) -> Effects:
        """Check a schedule, and correct the times that a wrong clock or older zone data have left.

        Zone data count once in a node's life: nodes with two releases would correct each other
        forever.
        """
        super().check(key, entry)
        if self.undecided(key):
            return None
        now_ms = self.clock.now_ms()
        txn = rewound(self.view, key, now_ms=now_ms) if self._peers.keeps_time else None
        if txn is None and not self._has_retimed:
            txn = schedule.retimed(self.view, key, now_ms=now_ms)
        return self.submit(key, txn)

    def end_pass(self) -> Effects:
        """Note that all times are by this node's zone data."""
        self._has_retimed = True
        return None
