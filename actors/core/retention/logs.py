"""Describe a node's archived logs for `actors/core/worth.py`.

Only a job's record says whether its work was costly, so an overdue log goes with that record.
"""

from __future__ import annotations

from collections.abc import Collection

from actors.core.job.artifacts import recorded_work
from actors.core.job.keeping import kept_until_ms
from actors.core.records.retention_policy import default_policy, policy_of
from actors.core.storage.ports import StoredLog
from actors.core.store.view import View
from actors.core.worth import Result, Worth, beyond, worth_of
from actors.model import keys
from actors.model.keeping import Reason


def log_result(view: View, log: StoredLog) -> Result:
    """Return the facts about a log. A segment is cheap, because better logs leave it first."""
    age_ms = policy_of(view).logs_ms
    job_id = "" if log.is_segment else keys.attempt_parts(log.key)[0]
    job = view.get(keys.job(job_id)) if job_id else None
    return Result(
        key=log.key,
        name=job.noun.name if job is not None else "",
        ended_ms=log.ended_ms,
        until_ms=log.ended_ms + age_ms,
        dated_by="default" if age_ms == default_policy().logs_ms else "admin",
        size_bytes=log.size_bytes,
        is_costly=job is not None and bool(recorded_work(view, log.key)),
        kept_until_ms=kept_until_ms(view, job_id) if job is not None else 0,
    )


def surplus_logs(
    results: Collection[Result], size_bytes: int, now_ms: int
) -> dict[Reason, list[Result]]:
    """Return the logs that have expired, and those beyond the node's size limit."""
    worths = {each: worth_of(each, now_ms) for each in results}
    counted = (each for each, worth in worths.items() if Worth.EXPIRED < worth < Worth.KEPT)
    expired = [each for each, worth in worths.items() if worth == Worth.EXPIRED]
    return {"age": expired, "limit": beyond(counted, now_ms, size_bytes=size_bytes)}
