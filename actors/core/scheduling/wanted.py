"""Announce that work waits for a node that is away, so that a hook can wake its machine."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.absence import recorded_room
from actors.core.cluster.gpu_pause import paused_until_ms
from actors.core.job.files.file_sets import holders_for
from actors.core.job.work import load_job, put
from actors.core.placement import NodeRoom, fits
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.event import EventDraft
from actors.model.spec import JobSpec


def wakeable(view: View) -> dict[str, int]:
    """Return the nodes that are away, each with the time from which it may be wanted.

    A cordoned node is never wanted. Nor is a node in its first `NODE_WANTED_AFTER_S` away, when it
    may be restarting or still shutting down.
    """
    found = {}
    for key, session in view.scan(keys.SESSIONS):
        entry = view.get(keys.node(keys.last(key)))
        if session.record.state != "up" and entry is not None and not entry.record.cordoned:
            found[keys.last(key)] = max(
                session.record.since_ms + limits.NODE_WANTED_AFTER_S * 1000,
                entry.record.wanted_ms + limits.NODE_WANTED_EVERY_S * 1000,
            )
    return found


def awaited(view: View, pending: Iterable[tuple[str, JobSpec]], now_ms: int) -> dict[str, str]:
    """Return the absent nodes for which work waits, each with the id of one such job.

    A node is wanted for pending work that it could run and no node that is up could, for pending
    work whose files it holds, and for its own unfinished attempts.
    """
    away, found = wakeable(view), dict[str, str]()
    up = {keys.last(key) for key, entry in view.scan(keys.SESSIONS) if entry.record.state == "up"}
    rooms = {node: room for node in (*away, *up) if (room := recorded_room(view, node))}
    for job_id, spec in pending:
        able = list(_able(view, rooms, spec))
        needed = able if up.isdisjoint(able) else []
        if spec.local_gpu is not None:
            needed = [node for node in needed if not paused_until_ms(view, node, now_ms)]
        for node in (*needed, *(holders_for(view, spec).away if able else ())):
            if node in away:
                found.setdefault(node, job_id)
    for key, entry in view.scan(keys.ATTEMPTS):
        if (node := entry.record.node) in away and node not in found and not entry.record.pool:
            work = load_job(view, keys.attempt_parts(key)[0])
            # A server may be idle, so only a request wants its node.
            if work is not None and work.spec.server is None and not work.stopping:
                found[node] = work.job_id
    return found


def _able(view: View, rooms: Mapping[str, NodeRoom], spec: JobSpec) -> Iterator[str]:
    """Yield the nodes that could run a job while idle, or hand it to its pool."""
    for node, room in rooms.items():
        if spec.placement.pool is None:
            if fits(spec, room):
                yield node
        elif (entry := view.get(keys.node(node))) and not entry.record.cordoned:
            profile = entry.record.profile
            if profile is not None and spec.placement.pool in profile.pools:
                yield node


def want(view: View, node: str, job_id: str, now_ms: int) -> Txn | None:
    """Return the transaction that emits `jobd:node:wanted`, or None if the node isn't due.

    It also writes the time into the node's record, and checks that record's revision. So the whole
    cluster emits at most one event for a node in each `NODE_WANTED_EVERY_S`.
    """
    key, from_ms = keys.node(node), wakeable(view).get(node)
    entry, session = view.get(key), view.get(keys.session(node))
    if entry is None or session is None or from_ms is None or now_ms < from_ms:
        return None
    data = {"node": node, "name": entry.record.name, "job": job_id}
    return Txn(
        (at(key, entry.revision), at(keys.session(node), session.revision)),
        (put(key, replace(entry.record, wanted_ms=now_ms)),),
        (EventDraft("jobd:node:wanted", key, data),),
        now_ms=now_ms,
    )
