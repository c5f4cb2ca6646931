"""The controller for the artifacts of jobs: deletes their records when they expire."""

from __future__ import annotations

from typing import ClassVar

from actors.core.job.results import delete_results, expiry_of
from actors.core.store.txn import Txn
from actors.core.store.view import Entry
from actors.homes.home import Home
from actors.model import keys
from actors.runtime import Effects


class ResultHome(Home):
    """One per node."""

    kinds: ClassVar = (keys.RESULTS,)
    follows: ClassVar = ("result", "session")
    scans_in_pages: ClassVar = True

    def due_at(self, key: str) -> int | None:
        """Return when a result expires."""
        return expiry_of(self.view, key) if keys.is_under(key, keys.RESULTS) else None

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return the transaction that deletes a result that has expired."""
        due_ms = self.due_at(key)
        if due_ms is None or due_ms > now_ms or not keys.is_under(key, keys.RESULTS):
            return None
        return delete_results(self.view, [key], now_ms)

    def check(self, key: str, entry: Entry[object]) -> Effects:
        """Notice a result whose run has finished. Runs aren't followed, so this is no repair."""
        if self.is_missed(key):
            self.update(key)
        return None
