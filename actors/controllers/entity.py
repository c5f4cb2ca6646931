"""The base class of entities, which advance a record with many parts, such as a fan-out's tasks.

Every voter runs an entity for the record. The entity on the owner node decides at once. The others
decide only if the change feed shows no progress for their takeover delay, which depends on their
rank. An entity only caches the store: it reads the parts when it starts, and its node's controller
passes on later changes. It can therefore be stopped at any point, alone or with its node, because
its past decisions are in the store and the remaining ones can be derived from there.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, Final, Generic, TypeVar

import msgspec

from actors import addresses
from actors.core.ownership.homes import Homes
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.keys import Key
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    LoopActor,
    handles,
)
from actors.store.replica import SubmitTxn

_RETRY_S: Final = 1.0
_Part = TypeVar("_Part")


class Advance(msgspec.Struct, Generic[_Part], frozen=True):
    """The record or these parts of it have changed, or work on it is due."""

    parts: tuple[Key[_Part], ...] = ()


class _Decide(msgspec.Struct, frozen=True):
    pass


class Entity(LoopActor, Generic[_Part]):
    """Advances one unfinished record on one node. `parts` is the prefix of its parts' keys."""

    grows: ClassVar[bool] = False  # its transactions take on something new

    def __init__(self, view: View, homes: Homes, key: str, parts: Key[_Part]) -> None:
        super().__init__()
        self.view = view
        self._homes = homes
        self._key = key
        self._parts = parts
        self._submitted: tuple[Key[_Part], ...] | None = None  # the pending decision's basis
        self._submitted_s = 0.0

    # -- for subclasses

    def update(self, key: str, entry: Entry[_Part]) -> None:
        """Update the cached state of a part. The same state may arrive more than once."""
        raise NotImplementedError

    def next(self, now_ms: int) -> Txn | None:
        """Return the next transaction, or None if there is nothing to do.

        The cached parts may be older than the view, but never newer. A transaction that is based on
        an outdated part gets a conflict.
        """
        raise NotImplementedError

    # -- deciding

    def on_start(self) -> Effects:
        """Read the parts."""
        self.read()
        return self.in_turn()

    def read(self) -> None:
        """Read all parts."""
        for key, entry in self.view.scan(self._parts):
            self.update(key, entry)

    @handles(Advance)
    def advance(self, message: Advance[_Part], context: Context) -> Effects:
        """Read the changed parts and decide, unless a decision is already pending."""
        self._refresh(message.parts)
        return self.in_turn()

    def _refresh(self, changed: tuple[Key[_Part], ...]) -> None:
        for key in changed:
            entry = self.view.get(key)
            if entry is not None:
                self.update(key, entry)

    def in_turn(self) -> Effects:
        """Decide now on the owner node.

        Otherwise wait the takeover delay, which a change resets.
        """
        wait_ms = self._homes.wait_ms(self._key)
        if wait_ms is None:
            return None
        return [After(wait_ms / 1000, _Decide(), key="turn")] if wait_ms else self.decide()

    @handles(_Decide)
    def take_turn(self, message: _Decide, context: Context) -> Effects:
        """Decide, because the nodes that rank before this one have not."""
        return self.decide()

    def decide(self) -> Iterator[Effect]:
        """Submit the next transaction, unless one is pending."""
        txn = self.next(self.clock.now_ms()) if self._submitted is None else None
        if txn is not None:
            self._note_submitted(txn)
            yield self.submit(txn)

    def _note_submitted(self, txn: Txn) -> None:
        self._submitted = tuple([key for key, _ in txn.checks if keys.is_under(key, self._parts)])
        self._submitted_s = self.clock.monotonic_s()

    def _forget_submitted(self) -> None:
        self._refresh(self._submitted or ())
        self._submitted = None

    def submit(self, txn: Txn) -> Effect:
        """Return the effect that submits a transaction."""
        return Ask(addresses.REPLICA, SubmitTxn(txn, grows=self.grows), None, timeout_s=None)

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Decide from the new state, whether the transaction committed or conflicted.

        The feed may not have shown that state yet, so the parts are read here. Otherwise a conflict
        would repeat. A conflict means that another node is at work, so this node waits for its
        takeover delay.
        """
        self._forget_submitted()
        return self.decide() if isinstance(message.value, Committed) else self.in_turn()

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Retry soon, because the transaction was rejected (the disk is full)."""
        self._submitted = None
        return [After(_RETRY_S, Advance(), key="again")]
