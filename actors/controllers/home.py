"""The base class of controllers, which do the work that falls due for certain kinds of records.

A subclass lists its `kinds` of keys, says when work is due for a record, and builds the transaction
that does the work. The rules of `actors/store/store_actor.py` apply, as well as these:
- Every node derives the same due index from the state. A record's owner node acts at once. If it
  doesn't, the other nodes act after their takeover delays (`actors/core/ownership/turns.py`).
- After every response, including a `Conflict` or a rejection, the record's due time is derived
  again, so work that is still due is decided again.
- A reconcile pass checks the records every 30 s, and at once when ownership changes. `repairs`
  counts work that only this pass found, and stays 0 if the change feed is handled correctly.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from itertools import islice
from typing import ClassVar, Final, cast

import msgspec

from actors.core.cluster.peers import Peers
from actors.core.ownership.homes import Homes, home_key
from actors.core.ownership.turns import Turns
from actors.core.store.txn import Result, Txn
from actors.core.store.view import Change, Entry, Rows, View, walk
from actors.model.keys import Key
from actors.runtime import After, Context, Effect, Effects, Tell, handles
from actors.store.store_actor import RETRY_FAILED_MS, StoreActor

_RECONCILE_S: Final = 30.0
_SCANNED_AT_ONCE: Final = 512  # by a controller that `scans_in_pages`
_RECONCILED_PER_TURN: Final = 32  # under 1 ms: each step of an urgent job may wait for a turn
_RECONCILE_PAUSE_S: Final = 0.004  # between two turns of a pass: others have work to do


class _Tick(msgspec.Struct, frozen=True):
    pass


class _Reconcile(msgspec.Struct, frozen=True):
    pass


class Home(StoreActor):
    """A controller. Each node has one for each subject, and a single node owns every record."""

    kinds: ClassVar[tuple[str, ...]]  # the prefixes of its entities' keys
    per_turn: ClassVar[int] = 256  # how many entities it decides for in one turn of the loop
    longest_timer_s: ClassVar[float] = 60.0  # the wall clock may step: look at least this often
    scans_in_pages: ClassVar[bool] = False  # it can decide before it has read all of its records

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__(view)
        self._peers = peers
        self._homes = Homes(view, peers)
        self._turns = Turns(self._homes, peers, lambda key: home_key(view, key))
        self._pass_kind = 0  # the kind that the reconcile pass has reached
        self._unchecked: Rows[object] | None = None  # the rest of that kind, once it has begun
        self.is_scanning = False  # the current pass reads the records for the first time
        self.repairs = 0
        self._tick_s = -math.inf  # when the timer expires

    # -- for subclasses

    def due_at(self, key: str) -> int | None:
        """Return when work is next due for a record, in Unix milliseconds, or None."""
        raise NotImplementedError

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return the transaction for the work that is due for a record now, or None."""
        raise NotImplementedError

    def keys_to_rescan(self) -> Iterator[str]:
        """Yield the keys of the records that a rescan must `update`."""
        return (key for kind in self.kinds for key, _ in self.view.scan(kind))

    def update(self, key: str) -> None:
        """Update what is derived from a record, which is new, has changed or is gone."""
        self._turns.changed(key, self.due_at(key))

    def act(self, key: str, now_ms: int) -> Effects:
        """Submit the work that is due for a record. The change feed brings its next due time."""
        if self.undecided(key):
            return None
        txn = self.due(key, now_ms)
        if txn is None:
            next_ms = self.due_at(key)
            self._turns.set(key, next_ms if next_ms is None else max(next_ms, now_ms + 1000))
        return self.submit(key, txn)

    def next_ms(self) -> int | None:
        """Return the next time at which any work is due, or None."""
        return self._turns.next_ms

    def moved(self) -> None:
        """Note that ownership has changed, because a node was lost or has returned."""

    def is_missed(self, key: str) -> bool:
        """Return whether work is due for a record that is missing from the due index."""
        is_known = self.undecided(key) or key in self._turns
        return not is_known and self.due_at(key) is not None

    def records_to_check(self, kind: str) -> Rows[object]:
        """Yield a kind's records for the reconcile pass. The state may change between two."""
        return walk(self.view, cast("Key[object]", kind))

    def check(self, key: str, entry: Entry[object]) -> Effects:
        """Check a record in the reconcile pass."""
        if self.is_missed(key):
            self.repairs += 1
            self.update(key)
        return None

    def end_pass(self) -> Effects:
        """Do any work that follows a reconcile pass."""
        return None

    # -- the feed

    def on_start(self) -> Iterator[Effect]:
        """Derive the due index, then follow the feed."""
        yield from super().on_start()
        yield After(_RECONCILE_S, _Reconcile(), key="reconcile")

    def rescan(self) -> Effects:
        """Derive everything from the state, or leave most of that to an immediate pass."""
        self._turns.clear()
        for number, key in enumerate(self.keys_to_rescan()):
            if self.scans_in_pages and number == _SCANNED_AT_ONCE:
                self.is_scanning = True
                return [self._begin_pass()]
            self.update(key)
        return None

    def changed(self, change: Change) -> Effects:
        """Update what is derived from a changed key."""
        if change.key.startswith(self.kinds):
            self.update(change.key)
        return None

    # -- deciding

    def decide(self) -> Iterator[Effect]:
        """Do what is due, and set the timer for what is next."""
        yield from self.subscribe_again()
        now_ms = self.clock.now_ms()
        if self._turns.have_moved(now_ms):
            self.moved()
            yield self._begin_pass()
        mine, busy = self._turns.take(now_ms, self.per_turn)
        for key in mine:
            try:
                yield from self.act(key, now_ms) or ()
            except Exception as error:
                # This is no crash, because every node would crash on the same record after every
                # restart. The decision is retried later, without delaying other records.
                self.report_failure(key, error)
                self._turns.set(key, now_ms + RETRY_FAILED_MS)
        next_ms = self.next_ms()
        ahead_s = (next_ms - now_ms) / 1000 if next_ms is not None else self.longest_timer_s
        # What is due already waits for an answer or for a bucket to pass: look again in a second.
        pause_s = 0.0 if busy else ahead_s if ahead_s > 0 else 1.0
        pause_s, now_s = min(pause_s, self.longest_timer_s), self.clock.monotonic_s()
        if pause_s < self.longest_timer_s or now_s >= self._tick_s:  # else an earlier timer is set
            self._tick_s = now_s + pause_s
            yield After(pause_s, _Tick(), key="due")

    @handles(_Tick)
    def tick(self, message: _Tick, context: Context) -> Effects:
        """Decide what is due by now."""
        self._tick_s = -math.inf
        return self.decide()

    def decided(self, entity: str, result: Result) -> Effects:
        """Derive the record's due time again, because work that fell due meanwhile was skipped.

        The feed may show a commit before its response arrives, and a conflict may be caused by
        another record.
        """
        self._turns.set(entity, self.due_at(entity))
        return None

    def refused(self, entity: str) -> None:
        """Keep the record due, because its transaction was not ordered (the disk is full)."""
        self._turns.set(entity, self.due_at(entity))

    # -- reconcile

    def _begin_pass(self) -> Effect:
        self._pass_kind, self._unchecked = 0, None
        return Tell(self.address, _Reconcile())

    @handles(_Reconcile)
    def reconcile(self, message: _Reconcile, context: Context) -> Iterator[Effect]:
        """Check the next few records of the reconcile pass."""
        yield from self.read_feed()  # else what has just changed counts as a repair
        if self._unchecked is None:
            self._unchecked = self.records_to_check(self.kinds[self._pass_kind])
        records = list(islice(self._unchecked, _RECONCILED_PER_TURN))
        for key, entry in records:
            if self.is_scanning:
                self.update(key)
            else:
                yield from self.check(key, entry) or ()
        if len(records) < _RECONCILED_PER_TURN:
            self._pass_kind, self._unchecked = (self._pass_kind + 1) % len(self.kinds), None
        if self._pass_kind or self._unchecked is not None:
            yield After(_RECONCILE_PAUSE_S, _Reconcile(), key="reconcile")
            return
        self.is_scanning = False
        yield After(_RECONCILE_S, _Reconcile(), key="reconcile")
        yield from self.end_pass() or ()
        yield from self.decide()
