"""Pause and resume a trigger.

A paused webhook or server rejects requests, and a stream's records wait. A person can still run a
paused trigger's job, unless the trigger is manual.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.consumer.consumer import consumers_of
from actors.core.store.txn import Op, Txn, at
from actors.core.store.view import View
from actors.core.trigger.definition import find_trigger
from actors.model import keys
from actors.model.codec import encode


def set_paused(view: View, name: str, now_ms: int, *, paused: bool) -> Txn | None:
    """Return the transaction that pauses a trigger, or resumes it and any paused partitions.

    Returns None if nothing changes. Raises NotFound.
    """
    key, entry = keys.trigger(name), find_trigger(view, name)
    record = entry.record
    consumers = () if paused or record.stream is None else consumers_of(view, record.stream)
    stopped = [each for each in consumers if each.cursor.paused]
    if record.paused == paused and not stopped:
        return None
    if record.events is not None:
        # These revisions make a node skip the events of the pause, however late it examines them.
        record = replace(record, **{"paused_after" if paused else "resumed_after": view.revision})
    checks = [at(key, entry.revision), *[at(each.key, each.revision) for each in stopped]]
    ops: list[Op] = [(key, encode(replace(record, paused=paused)))]
    ops += [(each.key, encode(replace(each.cursor, paused=""))) for each in stopped]
    return Txn(tuple(checks), tuple(ops), now_ms=now_ms)
