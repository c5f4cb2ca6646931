"""The cluster schema version (`level`): the newest value schema that nodes may write.

Rules:
V1  The level is the highest version that every voter, and every other node whose session is up, can
    read according to its node record. It doesn't rise while any of them has no record.
V2  A transaction that writes a value above the level is rejected: some node couldn't read it.
V3  The level never falls. A node that can't read that version neither joins nor keeps running,
    because it would mistake unreadable values for missing ones.
"""

from __future__ import annotations

from collections.abc import Iterable

from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.errors import Conflict, DataDirectory
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level

_FIRST = 1


def level_of(view: View) -> int:
    """Return the level of the cluster."""
    entry = view.get(keys.LEVEL)
    return entry.noun.level if entry is not None else _FIRST


def raise_level(view: View, voters: Iterable[str], now_ms: int) -> Txn | None:
    """Return the transaction that raises the level, or None if it can't be raised yet."""
    up = {keys.last(key) for key, entry in view.scan(keys.SESSIONS) if entry.noun.state == "up"}
    records = {key: view.get(key) for key in map(keys.node, sorted({*voters, *up}))}
    level = min(entry.noun.level if entry is not None else _FIRST for entry in records.values())
    if level <= level_of(view):
        return None
    key = keys.LEVEL
    known = view.get(key)
    # Not over a node that has come back as an older version meanwhile.
    as_read = [at(node, entry.revision) for node, entry in records.items() if entry is not None]
    return Txn(
        checks=(absent(key) if known is None else at(key, known.revision), *as_read),
        ops=((key, encode(Level(level))),),
        now_ms=now_ms,
    )


def not_yet(view: View, txn: Txn) -> Conflict | None:
    """Return the error for a transaction that writes a value that some node can't read (V2)."""
    level = level_of(view)
    if level >= SCHEMA or _needed(txn) <= level:
        return None
    older = _older(view, txn)
    too_old = "run an older version that doesn't support this feature"
    upgrade = "upgrade every node; `jobctl cluster` shows the cluster schema version as `level`"
    if older:
        return Conflict(f"some nodes in the cluster {too_old}: {', '.join(older)}", remedy=upgrade)
    return Conflict(
        f"the cluster has not yet confirmed that none of its nodes {too_old}",
        remedy=f"try again in a moment, or {upgrade}",
    )


def is_about_to_rise(view: View, txn: Txn) -> bool:
    """Return whether the level is too low for a transaction, though no node is known to be older.

    A cluster that has just formed is ready a moment before its leader raises the level.
    """
    level = level_of(view)
    return level < SCHEMA and level < _needed(txn) and not _older(view, txn)


def _needed(txn: Txn) -> int:
    return max((value[0] for _, value in txn.ops if value is not None), default=_FIRST)


def _older(view: View, txn: Txn) -> list[str]:
    needed = _needed(txn)
    return sorted(e.noun.name for _, e in view.scan(keys.NODES) if e.noun.level < needed)


def check_level(view: View, reads: int = SCHEMA) -> None:
    """Raise DataDirectory if the data is newer than the schema version `reads` (V3)."""
    level = level_of(view)
    if level > reads:
        raise DataDirectory(
            f"this version of jobd is too old: it reads schema version {reads}, but the data uses "
            f"version {level}",
            remedy=(
                "start the version that the other nodes run, or that last ran here; to downgrade, "
                "restore a backup that the older version made"
            ),
        )
