"""The priority with which a job waits, before any aging.

A job that a user has moved to the front goes before all others, and the latest move wins. If the
job is interrupted later, it stays ahead of ordinary work, but not of urgent work.

While an attempt holds a GPU or a concurrency key, its calls wait with at least the default
priority. Otherwise all work that needs those would wait for the end of the queue too.
"""

from __future__ import annotations

from typing import Final

from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL, Job, Task

DEFAULT: Final = 50
URGENT: Final = 90  # the lowest urgent priority
_FRONT: Final = 101


def rank_of(record: Job | Task, job: Job) -> tuple[int, int]:
    """Return the priority of a job or task, and a number that breaks ties, the lowest first."""
    if not job.front_ms:
        return job.priority, job.submitted_ms
    has_started = record.last and record.last[-1].started_ms >= job.front_ms
    return max(job.priority, URGENT - 1) if has_started else _FRONT, -job.front_ms


def raising_attempt(view: View, job: Job) -> str:
    """Return the attempt for whose sake a call waits with the default priority, or ""."""
    attempt = job.submitter if job.priority < DEFAULT else ""
    while attempt:
        job_id, task, n = keys.attempt_parts(attempt)
        held, parent = view.get(keys.attempt(job_id, task, n)), view.get(keys.job(job_id))
        if held is not None and (held.record.gpus or held.record.permits):
            return attempt
        attempt = parent.record.submitter if parent and parent.record.state not in TERMINAL else ""
    return ""
