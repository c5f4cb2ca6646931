"""The controller for registrations: deletes them when their time to live expires."""

from __future__ import annotations

from typing import ClassVar

from actors.controllers.home import Home
from actors.core.registration import deregister
from actors.core.store.txn import Txn
from actors.model import keys


class RegistrationHome(Home):
    """One per node."""

    kinds: ClassVar = (keys.REGISTRATIONS,)
    follows: ClassVar = ("registration", "session")

    def due_at(self, key: str) -> int | None:
        """Return when a registration expires."""
        entry = self.view.get(key) if keys.is_under(key, keys.REGISTRATIONS) else None
        return (entry.record.expires_ms or None) if entry is not None else None

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return what deletes a registration that has expired."""
        entry = self.view.get(key) if keys.is_under(key, keys.REGISTRATIONS) else None
        if entry is None or not entry.record.has_expired(now_ms):
            return None
        return deregister(self.view, keys.last(key), now_ms)
