"""The base class of actors that follow the change feed and submit transactions.

Rules of this file:
- Decisions are level-triggered: they depend only on the view, and messages are just hints.
- Each entity has at most one pending transaction. The entity is free again once the transaction is
  rejected or its commit appears in the change feed, however late the reply is.
- No handler waits. A transaction's result arrives as a message, and `decide` then runs again.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, Final

import msgspec

from actors import addresses, limits
from actors.core.store.txn import Committed, Result, Txn
from actors.core.store.view import Change, View
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    LoopActor,
    PassOn,
    Tell,
    handles,
)
from actors.store.replica import Nudge, SubmitTxn, Subscribe

RETRY_FAILED_MS: Final = 30_000  # the pause before a decision that raised is tried again
_RETRY_S: Final = 1.0


class Decided(msgspec.Struct, frozen=True):
    """The tag of a submitted transaction, which names the entity that it is about."""

    entity: str


class _DecideAgain(msgspec.Struct, frozen=True):
    pass


class StoreActor(LoopActor):
    """Follows the change feed. Subclasses derive their state from it and make decisions."""

    grows: ClassVar[bool] = False  # its transactions take on something new
    # The kinds of keys that it reads, those of its own transactions among them; () is all.
    # `session` tells whether homes have moved.
    follows: ClassVar[tuple[str, ...]] = ()

    def __init__(self, view: View) -> None:
        super().__init__()
        self.view = view
        self._cursor = -1
        self._subscribed = self.follows
        self._in_flight: dict[str, int | None] = {}  # entity → revision awaited from the feed

    # -- for subclasses

    def rescan(self) -> Effects:
        """Derive everything from the view: at the start, and when the feed has a gap."""
        raise NotImplementedError

    def changed(self, change: Change) -> Effects:
        """Update what is derived from a changed key."""
        raise NotImplementedError

    def decide(self) -> Effects:
        """Return the effects that are due now. It is called after every change and response."""
        raise NotImplementedError

    def needed(self) -> tuple[str, ...]:
        """Return the kinds in `follows` that matter now. Other commits don't wake the actor."""
        return self.follows

    def decided(self, entity: str, result: Result) -> Effects:
        """Note a transaction's result. By default, the actor relies on the feed alone."""
        return None

    def landed(self, entity: str) -> None:
        """Note that a decision has committed, and that both its response and the feed show that."""

    def refused(self, entity: str) -> None:
        """Note that a transaction was not ordered at all; `decide` runs again in a moment."""

    def look_again(self, delay_s: float = _RETRY_S) -> Effect:
        """Return the timer after which `decide` runs again, whether or not anything has changed."""
        return After(delay_s, _DecideAgain(), key="decide again")

    def undecided(self, entity: str) -> bool:
        """Return whether this entity has a pending transaction."""
        return entity in self._in_flight

    def submit(self, entity: str, txn: Txn | None, *, ends: bool = False) -> Iterator[Effect]:
        """Submit a transaction, unless it is None or this entity has one pending.

        A transaction that only `ends` something is accepted on a nearly full disk.
        """
        if txn is not None and entity not in self._in_flight:
            self._in_flight[entity] = None
            yield Ask(
                addresses.REPLICA,
                SubmitTxn(txn, grows=self.grows and not ends),
                Decided(entity),
                timeout_s=None,
            )

    def submit_shared(self, entity: str, txn: Txn) -> Effect:
        """Submit the sender's transaction, extended by a decision. Both actors get the result."""
        assert entity not in self._in_flight, "one transaction per entity"
        self._in_flight[entity] = None
        return PassOn(addresses.REPLICA, SubmitTxn(txn, grows=self.grows), Decided(entity))

    # -- the feed

    def on_start(self) -> Iterator[Effect]:
        """Derive the actor's state from the view, then follow the feed."""
        yield Tell(addresses.REPLICA, Subscribe(self.follows))
        yield from self._rescan()
        yield from self.decide() or ()

    @property
    def has_read_feed(self) -> bool:
        """Whether the actor has seen every change that is in the view."""
        return self._cursor == self.view.revision

    def read_feed(self) -> Iterator[Effect]:
        """Read the changes after the cursor, and decide."""
        if self._cursor == self.view.revision:
            return
        changes = self.view.changes(self._cursor, limits.FEED_TAKE, self.needed())
        if changes is None:
            yield from self._rescan()
        else:
            for change in changes:
                yield from self.changed(change) or ()
            # Commits without ops leave no change; the cursor passes them too.
            full = len(changes) >= limits.FEED_TAKE
            self._cursor = changes[-1].revision if full else self.view.revision
            self._land()
            if full:
                yield Tell(self.address, Nudge())
        yield from self.decide() or ()

    def subscribe_again(self) -> Iterator[Effect]:
        """Subscribe to the kinds that are `needed` now.

        A notification follows, so none is missed.
        """
        if (kinds := self.needed()) != self._subscribed:
            self._subscribed = kinds
            yield Tell(addresses.REPLICA, Subscribe(kinds))

    def _rescan(self) -> Iterator[Effect]:
        self._cursor = self.view.revision
        yield from self.rescan() or ()
        self._land()

    @handles(Nudge)
    def nudge(self, message: Nudge, context: Context) -> Effects:
        """Read the new changes."""
        return self.read_feed()

    def _land(self) -> None:
        """Free the entities whose commit the feed has now shown."""
        landed = [
            e for e, revision in self._in_flight.items() if revision and revision <= self._cursor
        ]
        for entity in landed:
            del self._in_flight[entity]
            self.landed(entity)

    # -- answers

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Note a transaction's result, and decide again."""
        assert isinstance(message.tag, Decided), "a store actor asks only the replica"
        entity = message.tag.entity
        result: Result = message.value
        if isinstance(result, Committed) and result.revision > self._cursor:
            self._in_flight[entity] = result.revision
        else:
            self._in_flight.pop(entity, None)
            if isinstance(result, Committed):
                self.landed(entity)
        yield from self.decided(entity, result) or ()
        yield from self.decide() or ()

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Decide again soon, because the transaction was rejected (disk full, or busy)."""
        assert isinstance(message.tag, Decided), "a store actor asks only the replica"
        self._in_flight.pop(message.tag.entity, None)
        self.refused(message.tag.entity)
        return [self.look_again()]

    @handles(_DecideAgain)
    def decide_again(self, message: _DecideAgain, context: Context) -> Effects:
        """Retry the decisions that were rejected or put off."""
        return self.decide()
