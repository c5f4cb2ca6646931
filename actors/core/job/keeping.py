"""Read the promises of `jobctl job keep`, and record the deletion of costly results.

Until its date, a `Keep` protects the job's record and its files from every age and limit.
"""

from __future__ import annotations

from datetime import UTC, datetime
from itertools import islice
from typing import Final

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.job.work import load_job, put
from actors.core.store.txn import Op, Txn, as_read
from actors.core.store.view import View
from actors.model import keys
from actors.model.event import EventDraft
from actors.model.keeping import (
    Deletion,
    Reason,
    ResultKind,
)

HOW_TO_KEEP: Final = "Run the job again. To protect a result, use `jobctl job keep JOB`."
_SEARCHED: Final = 64  # of the oldest jobs' deletions, for the earliest
_REASONS: Final[dict[Reason, str]] = {
    "age": "at the end of the time that its spec or an admin had set",
    "share": "because overdue results had filled their share of the disk of node {node}",
    "limit": "because JobD had reached a limit on the number or size of results",
    "disk": "because node {node} was short of disk space",
    "replaced": "to make room for later runs of the same job on node {node}",
    "record": "after the job's record had moved to the history",
    "pruned": "on request, to free space on node {node}",
}


def kept_until_ms(view: View, job_id: str) -> int:
    """Return until when a user keeps a job: a time, `FOREVER_MS`, or 0."""
    entry = view.get(keys.keep(job_id))
    return entry.record.until_ms if entry is not None else 0


def record_deletion(view: View, job_id: str, deletion: Deletion) -> Txn:
    """Return the transaction to commit before a costly result is deleted.

    It emits an event, and leaves a `Deletion` from which later requests explain the loss.
    The job's record may be gone.
    """
    key = keys.deletion(job_id, deletion.kind)
    ops: list[Op] = [put(key, deletion)]
    if view.get(key) is None and (excess := view.count("deleted") + 1 - limits.DELETIONS) > 0:
        oldest = sorted(
            islice(view.scan(keys.DELETIONS), _SEARCHED), key=lambda e: e[1].record.at_ms
        )
        ops += ((each, None) for each, _ in oldest[:excess])
    data = {name: getattr(deletion, name) for name in ("kind", "reason", "node", "size_bytes")}
    if (work := load_job(view, job_id)) is not None:
        event = work.event("result_deleted", **data)
    else:
        event = EventDraft("jobd:job:result_deleted", keys.job(job_id), {"job": job_id, **data})
    # If a user keeps the job at the same time, this check makes one of the two conflict.
    return Txn((as_read(view, keys.keep(job_id)),), tuple(ops), (event,), deletion.at_ms)


def _reason_text(deletion: Deletion) -> str:
    if deletion.is_for_new_files:
        return "because new files didn't fit into the share for files of node {node}"
    if deletion.reason == "pruned" and deletion.kind in ("artifacts", "output"):
        return "after the last copy had gone with a node that was removed"
    return _REASONS[deletion.reason]


def why_deleted(view: View, job_id: str, kind: ResultKind) -> str:
    """Return "deleted on DATE, because …", or "" if no such deletion is recorded."""
    if (entry := view.get(keys.deletion(job_id, kind))) is None:
        return ""
    why = _reason_text(entry.record).format(node=name_of(view, entry.record.node))
    return f"deleted on {utc_text(entry.record.at_ms)}, {why}"


def utc_text(at_ms: int) -> str:
    """Return a time for an explanation that any client may show."""
    return f"{datetime.fromtimestamp(at_ms / 1000, UTC):%Y-%m-%d at %H:%M} UTC"
