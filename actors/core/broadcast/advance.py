"""Decide a broadcast's next step: start jobs, give up on nodes, reduce the outputs or finish."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from msgspec.structs import replace

from actors.core.broadcast.draft import Draft, cancellations
from actors.core.broadcast.members import count, status
from actors.core.broadcast.reducing import Queried, begin_reducing, finish_reducing
from actors.core.broadcast.targets import Node, obstacle, with_joiners
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.errors import Busy, InvalidInput, TooLarge
from actors.model import keys
from actors.model.broadcast import BROADCAST_TERMINAL, Broadcast, NodeCounts, Policy
from actors.model.spec import NodeLost, Placement


def advance(
    view: View,
    group_id: str,
    nodes: Sequence[Node],
    *,
    now_ms: int,
    new_id: Callable[[], str],
    queried: Queried | None = None,
) -> Txn | None:
    """Return the next transaction of a broadcast, None while there is nothing to do."""
    entry = view.get(keys.broadcast(group_id))
    if entry is None:
        return None
    draft = Draft(view, group_id, entry, now_ms)
    try:
        if draft.record.state == "running":
            _run(draft, nodes, new_id)
        elif draft.record.state == "reducing":
            finish_reducing(draft, queried)
    except (Busy, TooLarge) as error:
        draft.end("failed", "too_large", error.message)
    except InvalidInput as error:
        draft.end("failed", "reduce", error.message)
    return draft.txn()


def cancel(view: View, group_id: str, reason: str, now_ms: int) -> Txn | None:
    """Return the transaction that cancels a broadcast and its jobs, None when it has ended."""
    entry = view.get(keys.broadcast(group_id))
    if entry is None or entry.record.state in BROADCAST_TERMINAL:
        return None
    draft = Draft(view, group_id, entry, now_ms)
    draft.end("cancelled", "cancelled", reason)
    return draft.txn()


def is_settled(view: View, record: Broadcast) -> bool:
    """Return whether a broadcast has ended and has no job left to cancel."""
    return record.state in BROADCAST_TERMINAL and not any(cancellations(view, record, 0))


def next_ms(record: Broadcast, now_ms: int) -> int | None:
    """Return the time of the next staggered start or of the timeout, if one is ahead."""
    return min(
        (ms for ms in (record.next_start_ms, _deadline(record)) if ms > now_ms), default=None
    )


def _deadline(record: Broadcast) -> int:
    return record.created_ms + record.policy.timeout_ms


def _run(draft: Draft, nodes: Sequence[Node], new_id: Callable[[], str]) -> None:
    view, policy = draft.view, draft.record.policy
    spec, by_id = draft.spec(draft.group_id), {node.id: node for node in nodes}
    is_late = draft.now_ms >= _deadline(draft.record)
    if policy.include_joiners and not is_late:
        draft.change(members=with_joiners(nodes, draft.record, spec))
    # A running job outlives a cordon, and ends by itself when its node is lost.
    draft.give_up(
        lambda m: obstacle(by_id.get(m.node), spec) if status(view, m).state == "pending" else ""
    )
    counts = count(view, draft.record)
    is_over = _is_over(policy, counts)
    if not is_over and not is_late:
        _start(draft, new_id)
        return
    draft.give_up(lambda _: "not_needed" if is_over else "timeout")
    if counts.ok >= counts.needed:
        begin_reducing(draft, new_id)
    else:
        detail = f"{counts.ok} of {counts.total} nodes succeeded, {counts.needed} needed"
        draft.end("failed", "nodes" if is_over else "timeout", detail)


def _is_over(policy: Policy, counts: NodeCounts) -> bool:
    if counts.needed > counts.total:  # it waits for nodes to join
        return False
    is_certain = not counts.ok < counts.needed <= counts.ok + counts.pending
    return not counts.pending if policy.wait_for_all else is_certain


def _start(draft: Draft, new_id: Callable[[], str]) -> None:
    """Give jobs to the members that have none, as far as the policy allows it now."""
    policy, members = draft.record.policy, list(draft.record.members)
    busy = sum(status(draft.view, member).is_open for member in members if member.job)
    waiting = [i for i, member in enumerate(members) if not member.job and not member.missing]
    spec = replace(draft.spec(draft.group_id), node_lost=NodeLost(0, "fail"))
    for i in waiting[: (policy.max_unavailable or len(members)) - busy]:
        if draft.is_full or draft.now_ms < draft.record.next_start_ms:
            return
        member = members[i] = replace(members[i], job=new_id())
        draft.submit(replace(spec, placement=Placement(node=member.node)), member.job)
        draft.change(members=tuple(members))
        if policy.stagger_ms:
            draft.change(next_start_ms=draft.now_ms + policy.stagger_ms)
