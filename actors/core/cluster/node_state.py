"""Cordon and drain: any node can write the request to `node/<id>`, and that node carries it out.

Rules:
- A cordoned node claims no jobs, but its running jobs continue, and so it still starts the calls
  that they await if no other node would. A drain also cordons the node.
- A drain in mode `finish` waits for running attempts, and interrupts them at its deadline. In mode
  `requeue`, the user asks to stop them and start them again, and no failure is counted.
- The removal of a node drains it in mode `requeue`, but that is no request to start anything again.
- A drain lasts until the node is uncordoned, even across restarts. It is complete when the store
  shows no attempt on the node.
- A node that updates its own record preserves the operator's cordon, drain and GPU pause. It also
  preserves its profile until it knows what it can run.
"""

from __future__ import annotations

from typing import Literal

import msgspec
from msgspec.structs import replace

from actors.core.cluster.pool_lease import node_of
from actors.core.store.level import has_new_defaults
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.codec import encode
from actors.model.event import EventDraft
from actors.model.node import EndedChange, NodeProfile, NodeRecord

DrainMode = Literal["finish", "requeue"]


def cordon(view: View, node: str, *, now_ms: int) -> Txn | None:
    """Return the transaction after which a node takes nothing new; None when it is so already.

    This and the next two raise NotFound for a node that the store does not know.
    """
    return _change(view, node, now_ms, cordoned=True)


def uncordon(view: View, node: str, *, now_ms: int) -> Txn | None:
    """Let a node take work again; a drain of it ends."""
    return _change(view, node, now_ms, cordoned=False, drain="", drain_by_ms=0, is_leaving=False)


def drain(
    view: View, node: str, mode: DrainMode, *, by_ms: int, now_ms: int, is_leaving: bool = False
) -> Txn | None:
    """Cordon a node, and let its attempts finish or requeue them.

    `by_ms` is the deadline in Unix milliseconds, 0 for none. A node `is_leaving` if it is removed.
    """
    txn = _change(
        view, node, now_ms, cordoned=True, drain=mode, drain_by_ms=by_ms, is_leaving=is_leaving
    )
    if txn is None:
        return None
    told = {"node": node, "name": _record(view, node).name, "mode": mode, "by_ms": by_ms}
    event = EventDraft("jobd:node:draining", keys.node(node), told)
    return msgspec.structs.replace(txn, events=(event,))


def pause_gpus(
    view: View, node: str, *, until_ms: int, now_ms: int, lets_finish: bool = False
) -> Txn | None:
    """Keep jobs off a node's GPUs until a moment; 0 ends the pause. Raises NotFound, Conflict."""
    if lets_finish and not has_new_defaults(view):
        raise Conflict(
            "a pause can let jobs finish only once all nodes are upgraded",
            remedy="wait for the jobs with `jobctl wait`, and then pause the GPUs",
        )
    return _change(view, node, now_ms, gpus_paused_until_ms=until_ms, pause_lets_finish=lets_finish)


def end_change(view: View, node: str, ended: EndedChange) -> Txn | None:
    """Record and announce the end of a remote change. Raises NotFound."""
    txn = _change(view, node, ended.at_ms, last_change=ended)
    if txn is None:
        return None
    told = {"node": node, "name": _record(view, node).name, "change": ended.id}
    told |= {"kind": ended.kind, "state": ended.state}
    event = EventDraft("jobd:node:changed", keys.node(node), told)
    return msgspec.structs.replace(txn, events=(event,))


def starting_profile(view: View, node: str, profile: NodeProfile) -> NodeProfile:
    """Add the recorded job types and GPUs that a starting node hasn't found again yet."""
    entry = view.get(keys.node(node))
    if entry is None or (before := entry.record.profile) is None:
        return profile
    job_types = tuple(sorted({*profile.job_types, *before.job_types}))
    return replace(profile, job_types=job_types, cards=profile.cards or before.cards)


def describe(view: View, node: str, said: NodeRecord, *, now_ms: int) -> Txn | None:
    """Return the transaction that updates a node's own record, or None if it is current."""
    entry = view.get(keys.node(node))
    if entry is not None:
        kept = entry.record
        said = msgspec.structs.replace(
            said,
            cordoned=kept.cordoned,
            drain=kept.drain,
            drain_by_ms=kept.drain_by_ms,
            is_leaving=kept.is_leaving,
            gpus_paused_until_ms=kept.gpus_paused_until_ms,
            pause_lets_finish=kept.pause_lets_finish,
            profile=said.profile or kept.profile,
            last_change=kept.last_change,
            wanted_ms=kept.wanted_ms,
        )
    return _put(view, node, said, now_ms)


def is_draining(view: View, node: str) -> bool:
    """Return whether a node is being drained or has been, so that it may be about to go."""
    return (entry := view.get(keys.node(node))) is not None and bool(entry.record.drain)


def drain_ends(view: View, node: str, now_ms: int) -> bool:
    """Return whether a drain stops the node's attempts now, by its mode or its deadline."""
    entry = view.get(keys.node(node))
    if entry is None:
        return False
    record = entry.record
    over = 0 < record.drain_by_ms <= now_ms
    return record.drain == "requeue" or (record.drain == "finish" and over)


def asks_to_requeue(view: View, node: str) -> bool:
    """Return whether the user has asked to start a node's jobs again, whatever they allow."""
    entry = view.get(keys.node(node))
    return entry is not None and entry.record.drain == "requeue" and not entry.record.is_leaving


def running_on(view: View, node: str) -> int:
    """Return how many attempts a node has in the store."""
    return sum(1 for _, entry in view.scan(keys.ATTEMPTS) if node_of(view, entry.record) == node)


def _change(view: View, node: str, now_ms: int, **changes: object) -> Txn | None:
    record = _record(view, node)
    return _put(view, node, msgspec.structs.replace(record, **changes), now_ms)


def _record(view: View, node: str) -> NodeRecord:
    """Return a node's record; one that has not described itself is known by its session."""
    entry = view.get(keys.node(node))
    if entry is not None:
        return entry.record
    session = view.get(keys.session(node))
    if session is None:
        raise NotFound(f"there is no node {node!r}", remedy="`jobctl node list` lists the nodes")
    return NodeRecord(session.record.name)


def _put(view: View, node: str, record: NodeRecord, now_ms: int) -> Txn | None:
    key, entry = keys.node(node), view.get(keys.node(node))
    if entry is not None and entry.record == record:
        return None
    check = absent(key) if entry is None else at(key, entry.revision)
    return Txn(checks=(check,), ops=((key, encode(record)),), now_ms=now_ms)


def is_alone(view: View) -> bool:
    """Return whether the cluster is one node, so that no other one places or decides anything."""
    return view.count("node") <= 1
