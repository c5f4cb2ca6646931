"""The hold of a restored cluster, which lets an admin look at it before anything is repeated.

Rules:
- While it holds, the cluster claims no job, takes no pool, fires no schedule or trigger, sends no
  hook or alert, and feeds no consumer. It accepts all requests, so work may queue up.
- It gives up no attempt of a worker that it waits for, unless the attempt was asked to stop.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.cluster.node_names import name_of
from actors.core.store.txn import Txn, at
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.codec import encode
from actors.model.restore import Restore


def is_on_hold(view: View) -> bool:
    """Return whether the cluster must start nothing."""
    entry = view.get(keys.RESTORE)
    if entry is None or entry.record.awaited is None:
        return False
    # Without other nodes, only a release ends the hold, so a rehearsal never starts anything.
    return not entry.record.awaited or bool(awaited_workers(view))


def awaited_workers(view: View) -> list[str]:
    """Return the workers that the hold still waits for.

    The hold ends when each other node of the backup has opened a session here, or was removed. A
    worker reports its newer work before that (`core/job/outages/carryover.py`). The state doesn't
    say which nodes were voters, so all count as workers.
    """
    entry = view.get(keys.RESTORE)
    nodes = (entry.record.awaited or ()) if entry is not None else ()
    sessions = ((node, view.get(keys.session(node))) for node in nodes)
    return [node for node, session in sessions if session and session.record.former]


def hold_text(view: View) -> str:
    """Return a sentence about the hold and how to end it, or "" if there is none."""
    if not is_on_hold(view):
        return ""
    text = "the cluster was restored with --hold, and starts nothing until you "
    if names := " and ".join(name_of(view, node) for node in awaited_workers(view)):
        return (
            f"{text}adopt or remove {names} (`jobctl cluster adopt NODE`), or give up waiting with "
            "`jobctl cluster release`"
        )
    return f"{text}run `jobctl cluster release`"


def release(view: View, now_ms: int) -> Txn | None:
    """Return the transaction by which an admin ends the hold at any time, or None without one."""
    entry = view.get(keys.RESTORE)
    return rewritten(entry, now_ms, awaited=None) if entry and is_on_hold(view) else None


def give_up(view: View, node: str, now_ms: int) -> Txn | None:
    """Return the transaction after which the hold doesn't wait for a node, or None."""
    entry, awaited = view.get(keys.RESTORE), awaited_workers(view)
    if entry is None or node not in awaited:
        return None
    return rewritten(entry, now_ms, awaited=tuple(sorted({*awaited} - {node})) or None)


def rewritten(entry: Entry[Restore], now_ms: int, **fields: object) -> Txn:
    """Return the transaction that changes some fields of the restore's record."""
    put = (keys.RESTORE, encode(replace(entry.record, **fields)))
    return Txn((at(keys.RESTORE, entry.revision),), (put,), now_ms=now_ms)
