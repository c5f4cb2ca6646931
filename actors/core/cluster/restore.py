"""Restore a cluster from a backup or from one surviving node, without reissuing any number.

Rules:
- The revision jumps by `LEAP` and stays below `CEILING`. So every fence, ETag and event id that the
  old cluster issued after the backup is lower than any that the restored cluster issues.
- The restored cluster and its node get new ids, so no node of the old cluster can rejoin by itself.
  An admin can adopt its workers (`adoption.py`).
- Every session that was up is therefore lost as of the backup. Its attempts are lost as on any lost
  node, each according to its own spec. Attempt numbers continue.
- The encryption keys that were wrapped for the node are wrapped again under its new id.
- The first events after the jump report it, so a client that resumes an event stream learns that
  everything after the backup was undone.
- A node that continues alone after a permanent loss of quorum keeps its id, session and attempts.
  All other nodes' sessions are lost, and their admin tokens are revoked. As in a restore, the
  revision jumps, events report the jump, and the cluster gets a new id.
- The records of the old cluster's nodes are deleted, so they are no longer dialled. After a
  restore, each node's session keeps a copy for an adoption.
- The level stays, and waits for the workers as for any member (`actors/core/upgrade/gate.py`).
- The node becomes the only replica of every partition, and offsets jump too (`topic/only_copy.py`).
- Invites and join tokens are withdrawn, because the old cluster may have used or revoked them.
- The restored node takes the place of the node whose keys it has, with its name, cordon and
  portable settings. A drain ends, because it was about the old machine. The predecessor's session
  stays for the sake of its attempts and of its name in old jobs, but is no longer listed.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from actors.core.cluster.adoption import awaited_worker
from actors.core.cluster.node_tokens import revocations
from actors.core.cluster.session import end_session
from actors.core.security.invites import withdrawals
from actors.core.store.txn import Op, Txn
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.node import NodeRecord
from actors.model.restore import Restore
from actors.model.session import Former

LEAP: Final = 1 << 32  # more commits than a cluster makes between a backup and its own end
CEILING: Final = 1 << 53  # JSON numbers are exact below it


def leaped(revision: int) -> int:
    """Return a revision above all that the old cluster issued. Raises Conflict at the ceiling."""
    if revision + 2 * LEAP > CEILING:
        raise Conflict(
            f"revision {revision} is too close to the maximum, {CEILING}, to be raised by {LEAP}",
            remedy="export the state (`jobctl store export`) and import what you need of it",
        )
    return revision + LEAP


def starting_txns(
    view: View,
    *,
    cluster: str,
    backup: int,
    made_ms: int,
    now_ms: int,
    sealing: tuple[Op, ...],
    hold: bool = False,
) -> list[Txn]:
    """Return the first transactions of a restored state.

    `cluster` is the old cluster's id, `backup` the revision of the backup, `sealing` what
    `sealing.rewrapped` says. `hold.py` has the rules for `hold`.
    """
    data = {"cluster": cluster, "revision": backup}
    told = EventDraft("jobd:cluster:restored", "cluster", data)
    ops = (*sealing, *_formers(view, cluster, made_ms), *_records(view), *withdrawals(view))
    ops += ((keys.RESTORE, encode(_record(view, cluster, backup, hold=hold))),)
    return [*_losses(view, made_ms), Txn((), ops, (told,), now_ms=now_ms)]


def _record(view: View, cluster: str, backup: int, *, hold: bool) -> Restore:
    earlier = view.get(keys.RESTORE)
    revisions = (earlier.record.revisions if earlier is not None else {}) | {cluster: backup}
    if not hold:
        return Restore(revisions, hold, None)
    nodes = (keys.last(key) for key, _ in view.scan(keys.SESSIONS))
    awaited = (node for node in nodes if view.get(keys.node(node)) or awaited_worker(view, node))
    return Restore(revisions, hold, tuple(awaited))


def forced_txns(
    view: View, *, node: str, old: str, cluster: str, revision: int, now_ms: int
) -> list[Txn]:
    """Return the first transactions of a node that continues alone after losing its quorum.

    `old` and `cluster` are the ids of the cluster before and now, `revision` what was applied last.
    """
    data = {"cluster": old, "new_cluster": cluster, "node": node, "revision": revision}
    told = EventDraft("jobd:cluster:forced", "cluster", data)
    lost = {keys.last(key) for key, _ in view.scan(keys.SESSIONS)} - {node}
    ops = (*_records(view, but=node), *revocations(view, lost, now_ms), *withdrawals(view))
    return [*_losses(view, now_ms, but=node), Txn((), ops, (told,), now_ms=now_ms)]


def succession(view: View, old: str, record: NodeRecord, new: str, now_ms: int) -> Txn:
    """Return the transaction that puts `new` in `old`'s place, after `starting_txns`."""
    cordoned = record.cordoned and not record.drain
    own = NodeRecord(record.name, cordoned=cordoned, level=record.level)
    ops: list[Op] = [(keys.node(new), encode(own))]
    if (session := view.get(keys.session(old))) is not None and session.record.former is not None:
        ops.append((keys.session(old), encode(replace(session.record, former=Former(record, ())))))
    if (restore := view.get(keys.RESTORE)) is not None and restore.record.awaited:
        others = tuple(node for node in restore.record.awaited if node != old)
        ops.append((keys.RESTORE, encode(replace(restore.record, awaited=others))))
    return Txn((), tuple(ops), now_ms=now_ms)


def is_former(view: View, node: str) -> bool:
    """Return whether a node belonged to the cluster before a restore, and isn't adopted.

    Its session remains, because the loss of its attempts counts from the end of that session.
    """
    session = view.get(keys.session(node))
    has_ended = session is not None and session.record.state != "up"
    return view.revision >= LEAP and has_ended and view.get(keys.node(node)) is None


def _formers(view: View, cluster: str, made_ms: int) -> Iterator[Op]:
    """A node that an earlier restore has adopted may be in either of the two clusters."""
    for key, entry in view.scan(keys.SESSIONS):
        session, stored = entry.record, view.get(keys.node(keys.last(key)))
        earlier = session.former
        if stored is None or (earlier is not None and not earlier.is_adopted):
            continue
        if session.state == "up":
            session = replace(session, state="lost", since_ms=made_ms)
        former = Former(stored.record, (*(earlier.clusters if earlier else ()), cluster))
        yield key, encode(replace(session, former=former))


def _records(view: View, but: str = "") -> Iterator[Op]:
    for key, _ in view.scan(keys.NODES):
        if keys.last(key) != but:
            yield key, None


def _losses(view: View, made_ms: int, but: str = "") -> Iterator[Txn]:
    for key, _ in view.scan(keys.SESSIONS):
        node = keys.last(key)
        lost = end_session(view, node, "lost", made_ms) if node != but else None
        if lost is not None:
            yield lost
