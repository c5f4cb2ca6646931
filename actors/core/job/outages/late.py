"""Report a late result, from an attempt that finished after its node was declared lost.

The job's result doesn't change, because another attempt may have done the work, or the job may have
finished. An event reports the late result. If the record is still open, its summary also changes
from `lost` to `superseded`. Terminal records never change, so they get only the event, which a node
repeats if it dies between the event and the job supervisor's acknowledgement.

A finished job is left unchanged because the history would otherwise record it a second time.
"""

from __future__ import annotations

import msgspec

from actors.core.job.finish import Ending
from actors.core.job.work import brief, load, put
from actors.core.store.txn import Op, Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL, Summary


def superseded(
    view: View, attempt_key: str, ending: Ending, *, node: str, now_ms: int
) -> Txn | None:
    """Return the transaction that records a late result of this node, None if it is none.

    It is one when the record says that the attempt was lost with this node. `ending` is its real
    result.
    """
    job_id, index, n = keys.attempt_parts(attempt_key)
    work = load(view, job_id, index)
    if work is None or view.get(attempt_key) is not None:
        return None
    given_up = next((each for each in work.record.last if each.n == n), None)
    if given_up is None or given_up.outcome != "lost" or given_up.node != node:
        return None
    told = {"attempt": n, "node": node, "reason": ending.reason, "exit_code": ending.exit_code}
    ops: tuple[Op, ...] = ()
    if work.record.state not in TERMINAL:
        last = tuple(_late(each, ending) if each is given_up else each for each in work.record.last)
        ops = (put(work.key, msgspec.structs.replace(work.record, last=last)),)
    return Txn(work.checks(), ops, (work.event("superseded", **told),), now_ms)


def _late(summary: Summary, ending: Ending) -> Summary:
    return msgspec.structs.replace(
        summary,
        outcome="superseded",
        reason=ending.reason,
        exit_code=ending.exit_code,
        signal=ending.signal,
        detail=brief(ending.detail),
        cpu_ms=ending.cpu_ms,
        max_rss_bytes=ending.max_rss_bytes,
        cause=ending.cause,
    )
