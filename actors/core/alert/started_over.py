"""Record in a job that a restarted attempt has begun its training anew, and tell the alerts.

A job gets the record only once. The same transaction queues the news for every alert, so that news
can neither be lost nor repeated. `actors/core/metrics/course.py` says what starting over is.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.alert.announce import announce_finding
from actors.core.cluster.node_names import name_of
from actors.core.job.display.started_over import started_over_notice
from actors.core.job.work import load, put
from actors.core.metrics.course import Setback
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import STARTED_OVER, HealthFinding
from actors.model.job import StartedOver


def earlier_attempts(view: View, attempt: str) -> dict[str, str]:
    """Return the attempts before a running attempt with their nodes, if it can get the notice."""
    job_id, task, n = keys.attempt_parts(attempt)
    work = load(view, job_id, task)
    if work is None or view.get(attempt) is None:
        return {}
    if work.job.started_over or work.spec.durable:  # a replay prints its earlier lines again
        return {}
    fresh = work.job.fresh_start
    if fresh and (fresh.task, fresh.n) == (task, n):  # that notice has the true cause
        return {}
    return {keys.attempt(job_id, task, each.n): each.node for each in work.record.last}


def record_started_over(
    view: View, attempt: str, node: str, setback: Setback, now_ms: int
) -> Txn | None:
    """Return the transaction that gives the job of an attempt on `node` the notice, if any."""
    if not earlier_attempts(view, attempt):
        return None
    job_id, task, n = keys.attempt_parts(attempt)
    entry, spec = view.get(key := keys.job(job_id)), view.get(keys.spec(job_id))
    assert entry is not None and spec is not None, "an attempt has its job and spec"
    job = replace(entry.record, started_over=StartedOver(task, n, *setback))
    txn = Txn((at(key, entry.revision),), (put(key, job),), now_ms=now_ms)
    notice = started_over_notice(view, job_id, job)
    if notice is None or notice.code in spec.record.ignore:
        return txn
    finding = HealthFinding(STARTED_OVER, now_ms, notice.message, key, node=name_of(view, node))
    return announce_finding(view, txn, key, finding)
