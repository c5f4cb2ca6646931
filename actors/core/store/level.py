"""The cluster schema version (`level`): the newest value schema that nodes may write.

Rules:
- The level is the highest version that every member can read according to its record. It waits for
  a member that is away, until that member is upgraded or removed.
- The members are the voters, the nodes that have a record, and the workers that a restored cluster
  expects back. A founding voter that has yet to describe itself is new, so it reads `FLOOR`.
- A transaction that writes a value above the level is rejected: some node couldn't read it.
- The level never falls. A node that can't read that version neither joins nor keeps running,
  because it would mistake unreadable values for missing ones.
"""

from __future__ import annotations

from collections.abc import Iterable

from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.errors import Conflict, DataDirectory
from actors.model import keys
from actors.model.added_keys import DEFAULTS_SCHEMA
from actors.model.codec import SCHEMA, encode
from actors.model.job_defaults import with_earlier_defaults
from actors.model.level import FLOOR, Level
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
    return spec if has_new_defaults(view) else with_earlier_defaults(spec)


def raise_level(view: View, voters: Iterable[str], now_ms: int) -> Txn | None:
    """Return the transaction that raises the level, or None if it can't be raised yet."""
    members = _members(view, voters)
    level = min(record.level for record in members.values())
    if level <= level_of(view):
        return None
    # Not over a node that has come back as an older version meanwhile.
    read = (keys.LEVEL, *map(keys.node, sorted(members)))
    checks = tuple(as_read(view, key) for key in read)
    return Txn(checks, ((keys.LEVEL, encode(Level(level))),), now_ms=now_ms)


def holding_back(view: View) -> set[str]:
    """Return the nodes that the level waits for, because another node reads a newer version."""
    newest = max((entry.record.level for _, entry in view.scan(keys.NODES)), default=_FIRST)
    return set(older_members(view, newest))


def older_members(view: View, level: int) -> dict[str, NodeRecord]:
    """Return the records of the members that are known not to read a level, by id."""
    return {node: record for node, record in _records(view).items() if record.level < level}


def _members(view: View, voters: Iterable[str]) -> dict[str, NodeRecord]:
    return dict.fromkeys(voters, NodeRecord("", level=FLOOR)) | _records(view)


def _records(view: View) -> dict[str, NodeRecord]:
    formers = ((key, entry.record.former) for key, entry in view.scan(keys.SESSIONS))
    awaited = {keys.last(key): each.record for key, each in formers if each and each.is_awaited}
    return awaited | {keys.last(key): entry.record for key, entry in view.scan(keys.NODES)}


def not_yet(view: View, txn: Txn) -> Conflict | None:
    """Return the error for a transaction that writes a value that some node can't read."""
    level = level_of(view)
    if level >= SCHEMA or _needed(txn) <= level:
        return None
    too_old = "run an older version that doesn't support this feature"
    if names := sorted(record.name for record in older_members(view, _needed(txn)).values()):
        return Conflict(
            f"some nodes in the cluster {too_old}: {', '.join(names)}",
            remedy=_upgrade_remedy(names),
        )
    return Conflict(
        f"the cluster has not yet confirmed that none of its nodes {too_old}",
        remedy="try again in a moment, or upgrade every node",
    )


def _upgrade_remedy(names: list[str]) -> str:
    """Return the remedy for the members that hold the level back."""
    name = names[0] if len(names) == 1 else "NODE"
    return (
        f"upgrade every node, on its machine or with `jobctl node upgrade {name}`, or give up one "
        f"that is gone with `jobctl cluster remove {name}`"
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
    return level < SCHEMA and level < _needed(txn) and not older_members(view, _needed(txn))


def too_new(view: View, txn: Txn) -> Conflict | None:
    """Return the error of `not_yet`, unless the level is about to rise."""
    return None if is_about_to_rise(view, txn) else not_yet(view, txn)


def _needed(txn: Txn) -> int:
    return max((value[0] for _, value in txn.ops if value is not None), default=_FIRST)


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
