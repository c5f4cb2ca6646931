"""Repeat a job with `poll`. A check that finds nothing doesn't count as a failure for `retry`."""

from __future__ import annotations

from typing import Final

from actors.core.job.states import move
from actors.core.job.work import Work
from actors.model.job import Job, Summary, Task
from actors.model.spec import JobSpec

_CANNOT_RUN: Final = (126, 127)  # a shell's codes for a missing program; waiting won't help


def is_unmet_check(spec: JobSpec, reason: str, exit_code: int | None) -> bool:
    """Return whether an attempt's ending only means that the job has to check again."""
    return (
        spec.poll is not None
        and reason == "exit"
        and exit_code not in (0, *_CANNOT_RUN, *spec.retry.no_retry_exit)
    )


def after_check(work: Work, last: tuple[Summary, ...], now_ms: int) -> Job | Task:
    """Return the record after an unmet check. The last check is due at the timeout."""
    record, poll = work.record, work.spec.poll
    assert poll is not None, "only a job with poll has checks"
    until_ms = record.started_ms + poll.timeout_ms
    if now_ms >= until_ms:
        detail = f"poll.timeout passed, and check {record.n} still exited with {last[-1].exit_code}"
        why = {"reason": "timeout", "detail": detail, "fails": record.fails + 1}
        return move(record, "fail", "failed", now_ms=now_ms, last=last, **why)
    due_ms = min(now_ms + poll.every_ms, until_ms)
    why = {"reason": "exit", "detail": f"check {record.n} didn't succeed", "due_ms": due_ms}
    return move(record, "retry", "scheduled", now_ms=now_ms, last=last, **why)
