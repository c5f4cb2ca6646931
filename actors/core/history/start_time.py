"""The start of a job as users see it. The store only has its claim, which a pool may not follow."""

from __future__ import annotations

from actors.core.supervisor.supervisor_protocol import NOT_STARTED, NOT_STARTED_IN_TIME
from actors.model.job import Job, Summary


def shown_start_ms(job: Job) -> int:
    """Return when a job was first claimed, or 0 if all of its attempts ended before their start."""
    has_all_attempts = 0 < job.n == len(job.last)
    return 0 if has_all_attempts and all(map(_has_only_waited, job.last)) else job.started_ms


def _has_only_waited(attempt: Summary) -> bool:
    if attempt.outcome not in ("cancelled", "preempted"):
        return attempt.reason in (NOT_STARTED, NOT_STARTED_IN_TIME)
    has_exited = attempt.exit_code is not None or attempt.signal is not None
    # The times of a summary leave out the wait in a pool.
    return not has_exited and attempt.started_ms == attempt.ended_ms
