"""Merge a transaction with the decision that would follow it, so that one commit does both.

Rules:
- The second decision reads the view as the first transaction will leave it.
- The checks of both are kept, so the result commits exactly when the two would have committed back
  to back. The second's checks on keys that the first writes are evaluated here.
- A transaction is not extended if the result would be too large.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterable, Iterator
from operator import itemgetter
from typing import Any, Final

from actors import limits
from actors.core.store.txn import Txn, holds
from actors.core.store.view import Change, Entry, View
from actors.model import keys
from actors.model.codec import decode

_MOST_BYTES: Final = limits.TXN_BYTES // 2  # of values: the rest is for keys, checks and events


class ViewAfter:
    """The view that results if one transaction commits and nothing else changes."""

    def __init__(self, view: View, txn: Txn) -> None:
        self._view = view
        self._txn = txn
        self._values = dict(txn.ops)
        self._entries: dict[str, Entry[object]] = {}
        self.revision = view.revision + 1

    def get(self, key: str) -> Entry[Any] | None:
        """Return a key's entry, or None."""
        if key not in self._values:
            return self._view.get(key)
        value = self._values[key]
        if value is not None and key not in self._entries:
            self._entries[key] = Entry(self.revision, decode(keys.kind(key), value))
        return self._entries.get(key)

    def scan(self, prefix: str, after: str = "") -> Iterator[tuple[Any, Entry[Any]]]:
        """Yield (key, entry) of the keys with this prefix that are above `after`, in key order."""
        kept = (row for row in self._view.scan(prefix, after) if row[0] not in self._values)
        written = sorted(key for key in self._values if key.startswith(prefix) and key > after)
        put = [(key, entry) for key in written if (entry := self.get(key)) is not None]
        return heapq.merge(kept, put, key=itemgetter(0))

    def count(self, prefix: str) -> int:
        """Return the number of keys of a kind, or with a prefix that is longer than the kind."""
        begin = prefix if "/" in prefix else f"{prefix}/"
        return self._view.count(prefix) + sum(
            (value is not None) - (self._view.get(key) is not None)
            for key, value in self._values.items()
            if key.startswith(begin)
        )

    def size_bytes(self, kind: str) -> int:
        """Return an upper bound for the bytes of a kind's values. Replaced values still count."""
        put = (len(value or b"") for key, value in self._values.items() if keys.kind(key) == kind)
        return self._view.size_bytes(kind) + sum(put)

    def changes(self, after: int, limit: int, kinds: Iterable[str] = ()) -> list[Change] | None:
        """Return None, because this view has no change feed."""
        return None

    def extend(self, second: Txn) -> Txn | None:
        """Merge in a transaction that was decided from this view, or return None if impossible."""
        first = self._txn
        checks = list(first.checks)
        for key, wanted in second.checks:
            if key not in self._values:
                checks.append((key, wanted))
            elif not holds(wanted, 0 if self._values[key] is None else self.revision):
                return None
        values = self._values | dict(second.ops)
        size = sum([len(value) for value in values.values() if value is not None])
        if len(values) > limits.TXN_OPS or size > _MOST_BYTES:
            return None
        events = first.events + second.events
        return Txn(tuple(checks), tuple(values.items()), events, second.now_ms)
