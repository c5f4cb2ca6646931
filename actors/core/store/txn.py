"""Conditional transactions: their checks, operations and results.

`at(key, r)` holds while the key is at revision r, `absent(key)` while the key doesn't exist, and
`exists(key)` while it does. A decision reads a view, and its checks list the keys that it relied
on. Of two competing transactions, the store commits one and returns `Conflict` to the other.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import msgspec

from actors.core.store.view import View
from actors.model.event import EventDraft

ABSENT: Final = 0
EXISTS: Final = -1

Check = tuple[str, int]  # (key, revision | ABSENT | EXISTS)
Op = tuple[str, bytes | None]  # (key, new value | None to delete it)


class SessionRef(msgspec.Struct, frozen=True, array_like=True):
    """Identifies a transaction, so that a repeat takes effect only once.

    `number` is the revision of `session/<node>`. It is 0 for the transaction that opens a session,
    whose own check makes it safe to repeat. The sender will never ask again for the result of a
    `seq` below `done_below`.
    """

    node: str
    number: int
    seq: int
    done_below: int


class Txn(msgspec.Struct, frozen=True, array_like=True):
    """A conditional change of several keys. `now_ms` is a stamp; apply never compares times."""

    checks: tuple[Check, ...]
    ops: tuple[Op, ...]
    events: tuple[EventDraft, ...] = ()
    now_ms: int = 0
    session: SessionRef | None = None


class Committed(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The transaction has committed at this revision."""

    revision: int


class Conflict(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Some checks failed. `keys` has their keys, each with its current revision (0 if absent)."""

    keys: tuple[Check, ...]


class Stale(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The transaction's session has ended, or its result has already been forgotten."""


Result = Committed | Conflict | Stale


def at(key: str, revision: int) -> Check:
    """Return the check that a key is at this revision."""
    return (key, revision)


def absent(key: str) -> Check:
    """Return the check that a key doesn't exist."""
    return (key, ABSENT)


def exists(key: str) -> Check:
    """Return the check that a key exists, at any revision."""
    return (key, EXISTS)


def as_read(view: View, key: str) -> Check:
    """Return the check that a key is still as it is in a view."""
    entry = view.get(key)
    return absent(key) if entry is None else at(key, entry.revision)


def holds(wanted: int, revision: int) -> bool:
    """Return whether a check passes for a key at this revision (0 if absent)."""
    return revision != 0 if wanted == EXISTS else revision == wanted


def with_checks(txn: Txn, checks: Iterable[Check]) -> Txn:
    """Return a transaction with additional checks."""
    more = tuple(checks)
    return msgspec.structs.replace(txn, checks=txn.checks + more) if more else txn


def merged(now_ms: int, *parts: Txn | None) -> Txn:
    """Return decisions from one view as one transaction. Of two ops on a key, the later counts."""
    txns = [each for each in parts if each is not None]
    checks = dict.fromkeys(check for each in txns for check in each.checks)
    ops = dict(op for each in txns for op in each.ops)
    events = (event for each in txns for event in each.events)
    return Txn(tuple(checks), tuple(ops.items()), tuple(events), now_ms)
