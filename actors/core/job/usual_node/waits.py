"""Keep a job waiting for the node of its saved work, for as long as that takes."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.job.files.checkpoint_wait import Bound, bound_to
from actors.core.job.usual_node.nodes import work_node
from actors.core.job.usual_node.ties import Tie, tie_of
from actors.core.job.work import Work, put
from actors.core.records.content import Change
from actors.core.store.txn import at
from actors.core.store.view import View
from actors.model import keys
from actors.model.saved_place import FIRST_NODE


def usual_wait(view: View, work: Work, now_ms: int) -> Bound | None:
    """Return a job's wait for its node, unless it first waits for a checkpoint on another node."""
    tie = tie_of(view, work.job, work.spec)
    return wait_of(view, work, tie, now_ms) if tie else None


def wait_of(view: View, work: Work, tie: Tie, now_ms: int) -> Bound | None:
    """Like `usual_wait`, for a job whose tie is known."""
    if not tie.node:
        return None
    saved = bound_to(view, work.job_id, work.job, work.task_index, work.record, work.spec)
    is_elsewhere = saved is not None and saved.node != tie.node and saved.holds(now_ms)
    return None if is_elsewhere else Bound(tie.node, None)


def settled_by(view: View, tie: Tie, node: str) -> Change:
    """Return the change by which the first node that starts open work becomes its node."""
    key = keys.place(tie.subject)
    entry = view.get(key)
    if entry is None or entry.record.node_of(tie.part.mark) != FIRST_NODE:
        return Change()
    place, chosen = entry.record, work_node(view, node)
    place = place.with_nodes(place.by_mark | {tie.part.mark: chosen})
    if not (place.main.id or tie.part.is_special):
        place = replace(place, main=chosen)
    return Change((at(key, entry.revision),), (put(key, place),))
