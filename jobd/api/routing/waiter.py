"""Let a request wait on behalf of the job that has sent it, which lends its slot meanwhile."""

from __future__ import annotations

import re
from contextlib import AbstractContextManager
from typing import Any

from actors.model import keys
from jobd.api.routing.call import Call
from jobd.api.routing.submitter import calling_job
from jobd.api.views.job_views import Until


async def wait_for_job(
    call: Call[Any, Any], job_id: str, until: Until, wait_s: float | None
) -> None:
    """Wait for a job. Without `wait_s`, only note that the caller has asked for its state.

    Raises Conflict if the caller would wait or ask for ever.
    """
    manner, attempt = call.headers.get("JobD-Wait"), _calling_attempt(call)
    is_untimed = manner == "untimed"
    if wait_s is not None:
        await call.gateway.wait_job(job_id, until, wait_s, attempt=attempt, is_untimed=is_untimed)
    if attempt and not is_untimed:
        may_give_up = wait_s is not None or manner == "busy"
        call.gateway.job_waits.asked(attempt, job_id, wait_s or 0, may_give_up=may_give_up)


def lending(call: Call[Any, Any]) -> AbstractContextManager[None]:
    """Count the caller as waiting for a pipeline run or a broadcast."""
    return call.gateway.job_waits.waiting(_calling_attempt(call))


def _calling_attempt(call: Call[Any, Any]) -> str:
    waits = call.gateway.job_waits
    if call.principal.attempt:
        return waits.local_attempt(*keys.attempt_parts(call.principal.attempt)[:2])
    job_id, task = calling_job(call), call.headers.get("JobD-Task", "0")
    if call.principal.is_narrow or not job_id or not re.fullmatch("[0-9]{1,9}", task):
        return ""
    return waits.local_attempt(job_id, int(task))
