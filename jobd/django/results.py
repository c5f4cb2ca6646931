"""Read a task's `TaskResult` from its job."""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime
from typing import Any, Final

from django.conf import settings
from django.utils import timezone

from actors.core.python.failures import failure_message
from actors.core.python.tags import FILE, TAG
from actors.errors import Forbidden, NotFound
from actors.model.ids import is_id
from actors.values.tagging import untagged
from actors.values.value_files import ValueFiles
from jobd.client import Client, JobDetail
from jobd.django.entry import FUNCTION
from jobd.django.framework import SUCCESSFUL, base
from jobd.django.pending import pending
from jobd.django.submission import RESULT_LABEL
from jobd.django.task_call import ready_result, task_of, update
from jobd.functions.call import Call, failure_of, traceback_of
from jobd.functions.failure import JobFailed

_STATUSES: Final = {
    "running": "RUNNING",
    "succeeded": SUCCESSFUL,
    **dict.fromkeys(("failed", "cancelled", "expired"), "FAILED"),
}


def stored_result(client: Client, result_id: str) -> Any:
    """Return the result with this id. Raises NotFound."""
    if waiting := pending.get(result_id):
        return waiting.result
    job = _job_of(client, result_id)
    is_task = job.spec.get("backend", {}).get("function") == FUNCTION
    if "app_call" in job.spec:  # a narrow token sees no more than that
        is_task = job.spec.get("input", {}).get("task") == job.spec["app_call"]["function"]
    if not is_task or "input" not in job.spec:
        raise NotFound(f"job {job.id} is not a Django task")
    attempts = [each for each in client.attempts(job) if each.attempt <= job.attempt]
    attempts.sort(key=lambda each: each.attempt)
    status = _STATUSES.get(job.state, "READY")
    failures = [
        JobFailed(
            failure_message(job.name, each.detail, each.reason),
            reason=each.reason,
            remote_traceback=traceback_of(client, job, each.attempt) if each.exit_code else "",
        )
        for each in attempts
        if each.outcome in ("failed", "lost")
    ]
    if status == "FAILED" and not (job.state == "failed" and failures):
        failures.append(failure_of(client, job))
    call = job.spec["input"]
    result = ready_result(task_of(call), call, result_id)
    update(
        result,
        status,
        args=_as_enqueued(call["args"]),
        kwargs=_as_enqueued(call["kwargs"]),
        started_at=_time(attempts[0].started_at if attempts else None),
        last_attempted_at=_time(attempts[-1].started_at if attempts else None),
        finished_at=_time(job.finished_at),
        worker_ids=[""] * (job.attempt - len(attempts)) + [each.node for each in attempts],
        errors=list(map(_error, failures)),
        _return_value=Call(job.id, client).result() if job.state == "succeeded" else None,
    )
    return result


def _job_of(client: Client, result_id: str) -> JobDetail:
    if is_id(result_id):
        with suppress(NotFound):
            return client.get_job(result_id)
        with suppress(Forbidden):
            for job in client.list_jobs(label=f"{RESULT_LABEL}={result_id}", limit=1):
                return client.get_job(job)
    raise NotFound(f"there is no task {result_id}")


def _as_enqueued(arguments: Any) -> Any:
    """Decode a part of a job's input. Only the job can read the parts that have moved to files."""
    parts = arguments.values() if isinstance(arguments, dict) else arguments
    if any(isinstance(each, dict) and {TAG, FILE} <= each.keys() for each in (arguments, *parts)):
        return _TooLarge()
    return untagged(arguments, "the arguments", ValueFiles())


class _TooLarge:
    def __repr__(self) -> str:
        return "<too large to read back; pass the id of a row or a file instead>"


def take_inline_result(result: Any, call: Any) -> None:
    """Update a result from a call that `jobd.testing.inline` has run."""
    times = dict.fromkeys(("started_at", "last_attempted_at", "finished_at"), result.enqueued_at)
    workers = [""] * len(call.failures)
    update(result, "FAILED", errors=list(map(_error, call.failures)), worker_ids=workers, **times)
    with suppress(JobFailed):
        update(result, SUCCESSFUL, _return_value=call.result(), worker_ids=[*workers, ""])


def _error(failure: JobFailed) -> Any:
    is_own = failure.reason not in ("input", "output")
    name = failure.error_type if failure.error_type and is_own else "jobd.JobFailed"
    return base.TaskError(
        exception_class_path=name if "." in name else f"builtins.{name}",
        traceback=failure.remote_traceback or failure.message,
    )


def _time(stamp: str | None) -> datetime | None:
    moment = datetime.fromisoformat(stamp) if stamp else None
    return moment if moment is None or settings.USE_TZ else timezone.make_naive(moment)
