"""The controller for file sets: marks those without references, and deletes them a day later."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from actors.controllers.home import Home
from actors.core.cluster.peers import Peers
from actors.core.files.references import earliest_expiry, expire, expiry_due_at, surplus
from actors.core.store.txn import Txn
from actors.core.store.view import Change, View
from actors.core.timing.due import DueIndex, earliest
from actors.model import keys
from actors.runtime import Effect, Effects


class FileSetHome(Home):
    """One per node. When sets grow too many, it chooses those that expire early."""

    kinds: ClassVar = (keys.FILE_SETS,)
    follows: ClassVar = ("fileset", "fileref", "session")
    scans_in_pages: ClassVar = True

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__(view, peers)
        self._idle = DueIndex()  # from when each idle set may be chosen
        self._chosen: set[str] = set()  # until their records or references change

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        self._idle, self._chosen = DueIndex(), set()
        return super().rescan()

    def changed(self, change: Change) -> Effects:
        """Update a set whose record or references have changed."""
        if change.key.startswith((keys.FILE_SETS, keys.FILE_REFERENCES)):
            self.update(keys.file_set(change.key.split("/")[1]))
        return None

    def update(self, key: str) -> None:
        """Update when a set is due, and from when it may expire early."""
        self._chosen.discard(key)
        self._idle.set(key, earliest_expiry(self.view, keys.last(key)))
        super().update(key)

    def decide(self) -> Iterator[Effect]:
        """Choose the longest idle sets if there are too many, and do what is due."""
        for key in self._idle.pop(self.clock.now_ms(), self._to_choose()):
            self._chosen.add(key)
            super().update(key)
        return super().decide()

    def next_ms(self) -> int | None:
        """Return when a set is next due, or may be chosen."""
        return earliest(super().next_ms(), self._idle.next_ms if self._to_choose() else None)

    def _to_choose(self) -> int:
        if self.is_scanning:  # older sets may still be found
            return 0
        return max(0, min(surplus(self.view), self.per_turn) - len(self._chosen))

    def due_at(self, key: str) -> int | None:
        """Return when a set must be marked, unmarked or deleted."""
        return expiry_due_at(self.view, keys.last(key), is_early=key in self._chosen)

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return the transaction that marks, unmarks or deletes a set."""
        return expire(self.view, keys.last(key), now_ms, is_early=key in self._chosen)
