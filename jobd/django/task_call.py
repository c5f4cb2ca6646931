"""Describe an enqueued task as a job's input, and run it in the job."""

from __future__ import annotations

import json
import os
import traceback
from dataclasses import replace
from datetime import datetime
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.utils import timezone
from django.utils.crypto import salted_hmac
from django.utils.module_loading import import_string

from actors.core.python.app_check import OTHER_SECRET_KEY
from actors.core.python.failures import class_name
from actors.core.python.variables import APP_ENTRY, DEPLOYED
from jobd.django.framework import HAS_METADATA, SUCCESSFUL, base, signals
from jobd.notices import report


def call_of(task: Any, args: Any, kwargs: Any) -> dict[str, Any]:
    """Return the input for a task. Raises TypeError and ValueError for its arguments."""
    return {
        "task": task.module_path,
        "args": _as_json(args),
        "kwargs": _as_json(kwargs),
        "backend": task.backend,
        "queue_name": task.queue_name,
        "priority": task.priority,
        "takes_context": task.takes_context,
        "run_after": task.run_after and task.run_after.isoformat(),
        "enqueued_at": timezone.now().isoformat(),
        "key_mark": key_mark(),
    }


def key_mark() -> str:
    """Return a few characters that differ for another `SECRET_KEY`, or "" without a key."""
    try:
        return str(salted_hmac("jobd.django", "key", algorithm="sha256").hexdigest()[:6])
    except ImproperlyConfigured:
        return ""


def _has_other_key(site_mark: str | None) -> bool:
    return bool(site_mark) and site_mark != key_mark()


def try_tasks(paths: list[str], site_mark: str) -> str:
    """Import the tasks of a new version, and return a warning or "". Raises ImportError."""
    for path in paths:
        import_string(path)
    return OTHER_SECRET_KEY.message if _has_other_key(site_mark) else ""


def _as_json(value: Any) -> Any:
    return json.loads(json.dumps(base.normalize_json(value)))


def task_of(call: dict[str, Any]) -> Any:
    """Return the task of an input, as it was enqueued. Raises ImportError."""
    found = import_string(call["task"])
    chosen = {key: call[key] for key in ("backend", "queue_name", "priority", "takes_context")}
    chosen["run_after"] = call["run_after"] and datetime.fromisoformat(call["run_after"])
    if isinstance(found, base.Task):
        return replace(found, **chosen)
    return base.Task(func=found, **chosen)  # as after `later = task(function)`


def ready_result(task: Any, call: dict[str, Any], job_id: str) -> Any:
    """Return the `TaskResult` of a task that hasn't started."""
    return base.TaskResult(
        task=task,
        id=job_id,
        status=base.TaskResultStatus.READY,
        enqueued_at=datetime.fromisoformat(at) if (at := call.get("enqueued_at")) else None,
        started_at=None,
        finished_at=None,
        last_attempted_at=None,
        args=call["args"],
        kwargs=call["kwargs"],
        backend=call["backend"],
        errors=[],
        worker_ids=[],
        **({"metadata": {}} if HAS_METADATA else {}),
    )


def update(result: Any, status: str, **fields: Any) -> None:
    """Change a `TaskResult`, which is frozen for everyone but its backend."""
    for name, value in (fields | {"status": base.TaskResultStatus(status)}).items():
        object.__setattr__(result, name, value)


def entry_of(alias: str) -> str:
    """Return the member of its app that a backend's tasks run as. All backends share a function."""
    return f"django:{alias}"


def run_call(call: dict[str, Any]) -> Any:
    """Run an attempt of a task, and send Django's signals."""
    if DEPLOYED in os.environ:
        os.environ[APP_ENTRY] = entry_of(call["backend"])
    task, now = task_of(call), timezone.now()
    if _has_other_key(call.get("key_mark")):
        report(OTHER_SECRET_KEY)
    result = ready_result(task, call, call.get("id") or os.environ["JOBD_JOB_ID"])
    sender = type(task.get_backend())
    workers = [os.environ.get("JOBD_NODE", "")] * int(os.environ["JOBD_ATTEMPT"])
    update(result, "RUNNING", started_at=now, last_attempted_at=now, worker_ids=workers)
    signals.task_started.send(sender, task_result=result)
    context = [base.TaskContext(task_result=result)] if task.takes_context else []
    try:
        value = _as_json(task.call(*context, *result.args, **result.kwargs))
    except BaseException as error:
        path, text = class_name(type(error)), traceback.format_exc()
        errors = [base.TaskError(exception_class_path=path, traceback=text)]
        update(result, "FAILED", finished_at=timezone.now(), errors=errors)
        signals.task_finished.send_robust(sender, task_result=result)
        raise
    update(result, SUCCESSFUL, finished_at=timezone.now(), _return_value=value)
    signals.task_finished.send_robust(sender, task_result=result)  # an error would repeat the task
    return value
