"""The cluster schema version (`level`): the newest value schema that nodes may write.

Rules:
- The level is the highest version that every voter, and every other node whose session is up, can
  read according to its node record. It doesn't rise while any of them has no record.
- A transaction that writes a value above the level is rejected: some node couldn't read it.
- The level never falls. A node that can't read that version neither joins nor keeps running,
  because it would mistake unreadable values for missing ones.
- A node that accepts remote upgrades counts for the level even while it is away, until it is
  removed. It has to be able to start, or nobody could upgrade it without logging in to its machine.

A node's record has the flag `remote_upgrades` at every level. Older nodes ignore the flag. If one
of them rewrites the record without it, the node sets it again.
"""

from __future__ import annotations

from collections.abc import Iterable

from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.errors import Conflict, DataDirectory
from actors.model import keys
from actors.model.added_keys import DEFAULTS_SCHEMA, with_added_keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import Level
from actors.model.node import NodeRecord
from actors.model.spec import JobSpec

_FIRST = 1


def level_of(view: View) -> int:
    """Return the level of the cluster."""
    entry = view.get(keys.LEVEL)
    return entry.record.level if entry is not None else _FIRST


def has_new_defaults(view: View) -> bool:
    """Return whether every node knows the current defaults, so that new work gets them."""
    return level_of(view) >= DEFAULTS_SCHEMA


def as_storable(view: View, spec: JobSpec) -> JobSpec:
    """Return a new job's spec with the defaults that the whole cluster knows."""
    return spec if has_new_defaults(view) else with_added_keys(spec)


def raise_level(view: View, voters: Iterable[str], now_ms: int) -> Txn | None:
    """Return the transaction that raises the level, or None if it can't be raised yet."""
    records = {key: view.get(key) for key in map(keys.node, sorted(_counted(view, voters)))}
    level = min(entry.record.level if entry is not None else _FIRST for entry in records.values())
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


def holding_back(view: View, voters: Iterable[str]) -> set[str]:
    """Return the nodes that the level waits for, because another node reads a newer version."""
    entries = {node: view.get(keys.node(node)) for node in _counted(view, voters)}
    reads = {node: entry.record.level for node, entry in entries.items() if entry is not None}
    newest = max(reads.values(), default=_FIRST)
    return {node for node, level in reads.items() if level < newest}


def _counted(view: View, voters: Iterable[str]) -> set[str]:
    up = (key for key, entry in view.scan(keys.SESSIONS) if entry.record.state == "up")
    awaited = (key for key, entry in view.scan(keys.NODES) if entry.record.remote_upgrades)
    return {*voters, *map(keys.last, up), *map(keys.last, awaited)}


def not_yet(view: View, txn: Txn) -> Conflict | None:
    """Return the error for a transaction that writes a value that some node can't read."""
    level = level_of(view)
    if level >= SCHEMA or _needed(txn) <= level:
        return None
    older = _older(view, txn)
    too_old = "run an older version that doesn't support this feature"
    upgrade = "upgrade every node"
    if older:
        away = [node.name for node, is_up in older if node.remote_upgrades and not is_up]
        names = ", ".join(node.name for node, _ in older)
        remedy = f"{wake_or_remove(away[0])}; {upgrade}" if away else upgrade
        return Conflict(f"some nodes in the cluster {too_old}: {names}", remedy=remedy)
    return Conflict(
        f"the cluster has not yet confirmed that none of its nodes {too_old}",
        remedy=f"try again in a moment, or {upgrade}",
    )


def wake_or_remove(name: str) -> str:
    """Return the remedy for a node that is away and holds the level back."""
    return (
        f"{name} is away, so wake it and run `jobctl node upgrade {name}`, or give it up with "
        f"`jobctl cluster remove {name}`"
    )


def is_about_to_rise(view: View, txn: Txn) -> bool:
    """Return whether the level is too low for a transaction, though no node is known to be older.

    A cluster that has just formed is ready a moment before its leader raises the level.
    """
    level = level_of(view)
    return level < SCHEMA and level < _needed(txn) and not _older(view, txn)


def too_new(view: View, txn: Txn) -> Conflict | None:
    """Return the error of `not_yet`, unless the level is about to rise."""
    return None if is_about_to_rise(view, txn) else not_yet(view, txn)


def _needed(txn: Txn) -> int:
    return max((value[0] for _, value in txn.ops if value is not None), default=_FIRST)


def _older(view: View, txn: Txn) -> list[tuple[NodeRecord, bool]]:
    """Return the nodes that keep a transaction from being written, and whether each is up."""
    needed, older = _needed(txn), []
    for key, entry in view.scan(keys.NODES):
        node, session = entry.record, view.get(keys.session(keys.last(key)))
        is_up = session is not None and session.record.state == "up"
        if node.level < needed and (is_up or node.remote_upgrades or not node.worker):
            older.append((node, is_up))
    return sorted(older, key=lambda each: each[0].name)


def check_level(view: View, reads: int = SCHEMA) -> None:
    """Raise DataDirectory if the data is newer than the schema version `reads`."""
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
