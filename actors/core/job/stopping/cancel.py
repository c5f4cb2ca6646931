"""Cancel a job. Any node can make this decision.

A conflict means that the job has changed, so the caller reads and decides again until the job is
flagged or finished. A concurrent claim needs no special care, because `at(job)` lets only one of
the two commit. `cancel_ms` is never unset.
"""

from __future__ import annotations

import msgspec

from actors.core.job.states import move
from actors.core.job.stopping.stop_reasons import CANCELLED, cancel_text
from actors.core.job.work import brief, event, pipeline_of, put
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.end_cause import EndCause
from actors.model.job import TERMINAL, Job


def cancel(view: View, job_id: str, text: str, now_ms: int, cause: EndCause = "") -> Txn | None:
    """Return the transaction that cancels a job, like `request_stop`. `text` is only for people."""
    return request_stop(view, job_id, text and CANCELLED + text, now_ms, cause)


def is_backlog(job: Job) -> bool:
    """Return whether a job is due but has never started, so that cancelling it loses no work."""
    return job.state in ("waiting", "pending") and not job.n


def request_stop(
    view: View, job_id: str, reason: str, now_ms: int, cause: EndCause = ""
) -> Txn | None:
    """Return the transaction that stops a job for one of the `stop_reasons`, if it needs a stop.

    A running job is flagged, and the slots end its attempts. Any other job is cancelled at once.
    """
    key = keys.job(job_id)
    entry = view.get(key)
    if entry is None or entry.record.state in TERMINAL or entry.record.cancel_ms:
        return None
    job = msgspec.structs.replace(entry.record, stop_cause=cause)
    reason = brief(reason)
    if job.state == "running":
        return flag(job_id, job, entry.revision, reason, now_ms)
    ended = move(
        job,
        "cancel",
        "cancelled",
        now_ms=now_ms,
        cancel_ms=now_ms,
        cancel_reason=reason,
        reason="cancelled",
        detail=cancel_text(reason),
    )
    return Txn(
        checks=(at(key, entry.revision),),
        ops=(put(key, ended),),
        events=(
            event("job", "cancelled", job_id, ended, pipeline_of(view, job), reason="cancelled"),
        ),
        now_ms=now_ms,
    )


def flag(job_id: str, job: Job, revision: int, reason: str, now_ms: int) -> Txn:
    """Return the transaction that asks a running job to end; who asks is told by its reason."""
    assert job.state == "running" and not job.cancel_ms, "a cancel is asked for once"
    key = keys.job(job_id)
    asked = msgspec.structs.replace(job, cancel_ms=now_ms, cancel_reason=reason)
    return Txn(checks=(at(key, revision),), ops=(put(key, asked),), now_ms=now_ms)
