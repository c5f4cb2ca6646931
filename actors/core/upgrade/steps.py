"""The steps that take stopped data past the gate, in a restore or in a forced epoch.

Both are offline and leave one node, so they write the floor themselves. The workers that a restored
cluster expects back then hold the level like any member, so that they can still follow it.
"""

from __future__ import annotations

from actors.core.store.txn import Op
from actors.core.store.view import View
from actors.core.upgrade.earlier import FOLLOWING_SCHEMA
from actors.core.upgrade.gate import is_open
from actors.model import keys
from actors.model.codec import encode
from actors.model.level import FLOOR, Level
from actors.model.node import NodeRecord


def to_floor(view: View) -> tuple[Op, ...]:
    """Return the write that raises an older level to the floor."""
    return () if is_open(view) else ((keys.LEVEL, encode(Level(FLOOR))),)


def left_behind(view: View) -> dict[str, str]:
    """Return a sentence, by id, about each worker that was too old for the floor in the backup."""
    formers = ((keys.last(key), entry.record.former) for key, entry in view.scan(keys.SESSIONS))
    return {
        node: _too_old(former.record)
        for node, former in formers
        if former and former.is_awaited and former.record.level < FLOOR and is_open(view)
    }


def _too_old(worker: NodeRecord) -> str:
    release = f"JobD {worker.version}" if worker.version else "an older release"
    text = (
        f"worker {worker.name} ran {release} at the time of the backup, and can follow this "
        "cluster only after an upgrade on its machine"
    )
    if worker.level < FOLLOWING_SCHEMA:
        return text
    return (
        f"{text}; if you can't log in there, restore the backup again with the release that made "
        "it, adopt the worker, and then upgrade the cluster"
    )
