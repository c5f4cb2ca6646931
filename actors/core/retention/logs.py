"""Describe a node's archived logs for `actors/core/worth.py`.

Only a job's record says whether its work was costly, so an overdue log goes with that record.
"""

from __future__ import annotations

from collections.abc import Collection

from msgspec.structs import replace

from actors import limits
from actors.core.disk.ports import StoredLog
from actors.core.job.keeping import kept_until_ms
from actors.core.job.kept_files.artifacts import recorded_work
from actors.core.job.work import load
from actors.core.records.retention_policy import policy_of, stays_when_overdue
from actors.core.retention.uptime import promised_ms
from actors.core.store.view import View
from actors.core.worth import Result, Worth, beyond, worth_of
from actors.model import keys
from actors.model.keeping import Reason


def log_result(view: View, log: StoredLog, now_ms: int) -> Result:
    """Return the facts about a log. A segment is cheap, because better logs leave it first."""
    policy = policy_of(view)
    work = None if log.is_segment else load(view, *keys.attempt_parts(log.key)[:2])
    is_costly, until_ms = False, log.ended_ms + policy.logs_ms
    if work is not None and (is_costly := bool(recorded_work(view, log.key))):
        until_ms = promised_ms(view, work.record, log.ended_ms, "logs_ms", now_ms)
    return Result(
        key=log.key,
        name=work.job.name if work is not None else "",
        ended_ms=log.ended_ms,
        until_ms=until_ms,
        expires_on_time=not stays_when_overdue(policy, "logs_ms", log.ended_ms),
        size_bytes=log.size_bytes,
        is_costly=is_costly,
        kept_until_ms=kept_until_ms(view, work.job_id) if work is not None else 0,
    )


def surplus_logs(
    results: Collection[Result], size_bytes: int, now_ms: int
) -> dict[Reason, list[Result]]:
    """Return the logs that have expired, and those beyond the node's size limit."""
    worths = {each: worth_of(each, now_ms) for each in results}
    # Only a size that an admin has chosen takes promised logs from a disk that has room.
    spared = Worth.PROMISED if size_bytes == limits.LOG_KEEP_BYTES else Worth.KEPT
    counted = (log for log, worth in worths.items() if Worth.EXPIRED < worth < spared)
    expired = [log for log, worth in worths.items() if worth == Worth.EXPIRED]
    return {"age": expired, "limit": beyond(counted, now_ms, size_bytes=size_bytes)}


def with_superseded(logs: Collection[Result], size_bytes: int, now_ms: int) -> list[Result]:
    """Mark the promised logs beyond the size limit, so that they give way on a low disk."""
    promised = (log for log in logs if worth_of(log, now_ms) == Worth.PROMISED)
    excess = set(beyond(promised, now_ms, size_bytes=size_bytes))
    return [replace(log, is_superseded=log in excess) for log in logs]
