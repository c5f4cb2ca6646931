"""Create a broadcast's keys in the store, and delete them when the broadcast is evicted."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence

import msgspec

from actors import limits
from actors.core.broadcast.members import count
from actors.core.broadcast.targets import Node, choose
from actors.core.job.accept import keep_content
from actors.core.job.evict import release_content
from actors.core.job.work import put
from actors.core.records import buckets
from actors.core.records.content import Change, release
from actors.core.records.deletion import delete
from actors.core.store.txn import Txn, absent
from actors.core.store.view import View
from actors.errors import Busy, Conflict
from actors.model import keys
from actors.model.broadcast import BROADCAST_TERMINAL, Broadcast, BroadcastSpec
from actors.model.cause import Cause
from actors.model.event import EventDraft


def begin(
    view: View,
    spec: BroadcastSpec,
    group_id: str,
    nodes: Sequence[Node],
    *,
    now_ms: int,
    principal: str,
    trace: str = "",
    cause: Cause | None = None,
) -> Txn:
    """Return the transaction that accepts a broadcast. Raises Busy, Conflict, TooLarge."""
    if view.count("broadcast") >= limits.BROADCASTS:
        raise Busy(
            f"the limit of {limits.BROADCASTS} broadcasts (BROADCASTS), including finished ones, "
            "has been reached",
            remedy="wait for some to finish, or cancel them",
        )
    record = Broadcast(
        state="running",
        since_ms=now_ms,
        created_ms=now_ms,
        name=spec.job.name,
        type=spec.job.type,
        policy=spec.policy,
        reduce=spec.reduce,
        members=choose(nodes, spec.policy.targets, spec.job, group_id),
        principal=principal,
        trace=trace,
        cause=cause,
    )
    _check_feasible(view, record)
    key = keys.broadcast(group_id)
    checks = [absent(key), *map(absent, buckets.buckets_of(group_id))]
    ops = dict([put(key, record)])
    for id_, job in ((group_id, spec.job), (reducer_id(group_id), spec.reducer)):
        if job is not None:
            kept, held = keep_content(view, id_, job)
            checks += held.checks
            ops.update((*held.ops, put(keys.spec(id_), kept)))
    return Txn(tuple(checks), tuple(ops.items()), (event(view, group_id, record),), now_ms)


def _check_feasible(view: View, record: Broadcast) -> None:
    """Refuse a policy that these nodes can't meet, before anything runs."""
    counts, policy = count(view, record), record.policy
    if counts.needed > counts.total and not policy.include_joiners:
        raise Conflict(
            f"min_success is {counts.needed}, but only {counts.total} of the nodes would take part",
            remedy="lower it, or widen broadcast.targets",
        )
    if policy.wait_for_all and policy.stagger_ms * (counts.pending - 1) >= policy.timeout_ms:
        raise Conflict(
            f"with this stagger, the last of {counts.pending} nodes would start after the timeout",
            remedy="raise broadcast.timeout",
        )


def reducer_id(group_id: str) -> str:
    """Return the id under which the spec of a broadcast's reducer is stored."""
    return f"{group_id}/reducer"


def event(view: View, group_id: str, record: Broadcast) -> EventDraft:
    """Return the event of a broadcast that has just begun or ended."""
    word = {"running": "started", "succeeded": "completed"}.get(record.state, record.state)
    data = {
        "group_id": group_id,
        "name": record.name,
        "state": record.state,
        "reason": record.reason,
        "counts": msgspec.structs.asdict(count(view, record)),
    }
    subject = keys.broadcast(group_id)
    return EventDraft(f"jobd:broadcast:{word}", subject, data, record.trace, record.cause)


def evict(view: View, group_ids: Iterable[str], *, now_ms: int) -> Txn | None:
    """Return the next transaction that evicts these broadcasts, None when none of them can go."""
    past = [keys.broadcast(id_) for id_ in group_ids if buckets.is_over(id_, now_ms)]
    going = [
        (key, entry.revision)
        for key in past
        if (entry := view.get(key)) is not None and entry.record.state in BROADCAST_TERMINAL
    ]
    return delete(view, going, _parts_of, now_ms)


def _parts_of(view: View, group_id: str, going: Container[str]) -> Iterator[Change]:
    key = keys.broadcast(group_id)
    for spec, _ in view.scan(keys.spec(group_id)):
        yield from release_content(view, spec, going)
        yield Change(ops=((spec, None),))
    entry = view.get(key)
    if entry is not None and entry.record.result_digest:
        yield release(view, key, entry.record.result_digest, going)
    yield Change(ops=((key, None),))
