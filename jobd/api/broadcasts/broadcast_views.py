"""Build the views of broadcasts."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress

import msgspec
from msgspec.structs import asdict

from actors import limits
from actors.core.broadcast import members
from actors.core.broadcast.notices import broadcast_notices
from actors.core.broadcast.strategies import BUILT_IN, Combined, combine
from actors.core.job.output import is_withheld
from actors.core.records import content
from actors.core.store.view import View
from actors.errors import InvalidInput, TooLarge
from actors.model.broadcast import BROADCAST_TERMINAL, Broadcast
from jobd.api.base.stamp import stamp
from jobd.api.views.broadcast_views import BroadcastDetail, BroadcastView, NodeResult
from jobd.api.views.notice_views import NoticeView, job_messages_of


def broadcast_view(view: View, group_id: str, record: Broadcast) -> BroadcastView:
    """Return a broadcast without its nodes."""
    return BroadcastView(
        group_id=group_id,
        name=record.name,
        type=record.type,
        state=record.state,
        reason=record.reason,
        detail=record.detail,
        strategy=record.reduce.strategy,
        counts=members.count(view, record),
        created_at=stamp(record.created_ms),
        ended_at=stamp(record.since_ms) if record.state in BROADCAST_TERMINAL else None,
    )


def broadcast_detail(view: View, group_id: str, record: Broadcast) -> BroadcastDetail:
    """Return a broadcast with its nodes and its result."""
    digest, strategy = record.result_digest, record.reduce.strategy
    nodes: dict[str, list[NodeResult]] = defaultdict(list)
    for node in _nodes(view, record):
        nodes["pending" if node.state == "running" else node.state].append(node)
    so_far = Combined()
    if strategy == "merge" or (strategy in BUILT_IN and not digest):
        with suppress(InvalidInput, TooLarge):  # its end will say so
            so_far = combine(strategy, members.outputs(view, record))
    notices = list(map(NoticeView.of, broadcast_notices(view, record)))
    return BroadcastDetail(
        **asdict(broadcast_view(view, group_id, record)),
        partial_result=None if digest else so_far.value,
        result=msgspec.Raw(content.text_of(view, digest)) if digest else None,
        withheld=members.has_withheld_output(view, record),
        is_empty=strategy == "collect" and not any(map(has_output, nodes["ok"])),
        conflicts=list(so_far.conflicts),
        reducer_job=record.reducer_job or None,
        ok=nodes["ok"],
        failed=nodes["failed"],
        missing=nodes["missing"],
        pending=nodes["pending"],
        warnings=job_messages_of(notices),
        notices=notices,
    )


def has_output(node: NodeResult) -> bool:
    """Return whether a node's job has returned a value."""
    return node.output is not None or node.output_omitted


def _nodes(view: View, record: Broadcast) -> Iterator[NodeResult]:
    """Yield the nodes, with as many of their outputs as fit."""
    room = limits.BROADCAST_RESULT_BYTES
    for member in record.members:
        status = members.status(view, member)
        size = members.output_bytes(view, member.job) if status.state == "ok" else 0
        output, omitted = None, size > 0
        if 0 < size <= room:
            with suppress(InvalidInput, TooLarge):
                output, omitted = members.read_output(view, member.job), False
                room -= size
        shown = (*status, output, omitted, is_withheld(view, member.job))
        yield NodeResult(member.node, member.name, member.job or None, *shown)
