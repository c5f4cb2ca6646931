"""Commit a JavaScript job's write at most once, however often it is sent.

Rules:
- The transaction checks the attempt's fence and the last receipt seen, and writes the next receipt.
  So one of two tries conflicts, as does any try after the attempt has finished.
- A job makes one write at a time, so the last receipt is enough to answer a repeat.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.store.txn import ABSENT, Conflict, Txn, at
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.codec import encode
from actors.model.receipt import Receipt

_MADE: Final = ("broadcast", "job")  # a broadcast may come with jobs of its own


class ScriptWrite(NamedTuple):
    """One try of a script's call. `after` is the revision of the previous receipt."""

    attempt: str
    fence: int
    call: int
    after: int

    def guarded(self, txn: Txn) -> Txn:
        """Return the transaction with its checks and its receipt, so only one try commits."""
        receipt = keys.receipt(self.attempt)
        made = (keys.last(key) for kind in _MADE for key, _ in txn.ops if keys.kind(key) == kind)
        return replace(
            txn,
            checks=(*txn.checks, at(self.attempt, self.fence), at(receipt, self.after)),
            ops=(*txn.ops, (receipt, encode(Receipt(self.call, next(made, ""))))),
        )

    def is_overtaken(self, conflict: Conflict) -> bool:
        """Return whether another try has committed, or the attempt has ended."""
        return any(key in (self.attempt, keys.receipt(self.attempt)) for key, _ in conflict.keys)


def next_write(view: View, attempt: str, fence: int, call: int) -> ScriptWrite:
    """Return a new try for a call that has no receipt in this view."""
    last = view.get(keys.receipt(attempt))
    return ScriptWrite(attempt, fence, call, last.revision if last is not None else ABSENT)


def receipt_of(view: View, attempt: str, call: int) -> Entry[Receipt] | None:
    """Return the receipt of a call, None while it has not committed."""
    last = view.get(keys.receipt(attempt))
    return last if last is not None and last.record.call == call else None
