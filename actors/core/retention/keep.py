"""Give, change and end the promise of `jobctl job keep` (`actors/core/job/keeping.py`).

Each change also rewrites the retention policy. Every eviction and every expiry checks that record,
so none can overtake the promise, and the indexes behind them start over.
"""

from __future__ import annotations

from actors import limits
from actors.core.job.files.artifact_records import records_of, runs_of
from actors.core.job.work import put
from actors.core.records.retention_policy import policy_of, same_policy
from actors.core.store.txn import Check, Txn, as_read
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.keeping import FOREVER_MS, Keep


def keep_job(view: View, job_id: str, until_ms: int, now_ms: int) -> Txn:
    """Return the transaction that keeps a job until a time. Raises Conflict."""
    first = next(records_of(view, job_id), None)
    if (job := view.get(keys.job(job_id))) is not None:
        tasks, present = job.record.tasks, as_read(view, keys.job(job_id))
    elif first is not None:
        tasks, present = first[1].tasks, as_read(view, first[0])
    else:
        raise Conflict(f"job {job_id} has moved to the history, and has no artifacts to keep")
    tasks += sum(view.count(keys.steps_of(each)) for each in runs_of(view, job_id))
    others = [
        entry.record
        for key, entry in view.scan(keys.KEEPS)
        if key != keys.keep(job_id) and not _is_deleted(view, keys.last(key))
    ]
    remedy = "Stop keeping another job with `jobctl job keep JOB --undo`, or delete that job."
    if len(others) >= limits.KEEPS:
        raise Conflict(f"the cluster already keeps {limits.KEEPS} jobs (KEEPS)", remedy=remedy)
    if tasks + sum(each.tasks for each in others) > limits.KEEP_TASKS:
        raise Conflict(
            f"the kept jobs would have more than {limits.KEEP_TASKS} tasks and steps (KEEP_TASKS)",
            remedy=remedy,
        )
    return _change(view, job_id, Keep(until_ms, tasks), now_ms, present)


def end_keep(view: View, job_id: str, now_ms: int) -> Txn:
    """Return the transaction after which the usual ages and limits apply to a job."""
    return _change(view, job_id, None, now_ms)


def keep_ends_ms(view: View, job_id: str) -> int | None:
    """Return when a promise has to be removed, which is at once if its job has been deleted."""
    if (entry := view.get(keys.keep(job_id))) is None:
        return None
    if _is_deleted(view, job_id):
        return 0
    return entry.record.until_ms if entry.record.until_ms < FOREVER_MS else None


def kept_records(view: View) -> set[str]:
    """Return the keys of the kept jobs, and of the runs that they are part of."""
    jobs = [keys.last(key) for key, _ in view.scan(keys.KEEPS)]
    return {*map(keys.job, jobs), *(keys.run(run) for job in jobs for run in runs_of(view, job))}


def _is_deleted(view: View, job_id: str) -> bool:
    return view.get(keys.job(job_id)) is None and next(records_of(view, job_id), None) is None


def _change(view: View, job_id: str, keep: Keep | None, now_ms: int, *checks: Check) -> Txn:
    key = keys.keep(job_id)
    ops = put(key, keep) if keep else (key, None), put(keys.RETENTION, policy_of(view))
    return Txn((same_policy(view), *checks), ops, now_ms=now_ms)
