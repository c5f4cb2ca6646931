"""Count the calls of a `jobd.App`'s functions for the health of that app."""

from __future__ import annotations

import re

from actors.core.health.results import result_of, with_log
from actors.core.python.app_name import APP, APP_NAME
from actors.core.python.groups import CAUSED_BY_AN_ITEM
from actors.core.python.map_progress import has_failed_items, has_several_items
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthFinding
from actors.model.job import Job
from actors.model.spec import JobSpec


def app_of(job: Job, spec: JobSpec) -> str:
    """Return the subject of a call's app, or "". A durable function answers for its own calls."""
    name = job.labels.get(APP)
    is_call = name and "function" in spec.backend and not job.parent
    return keys.app(name) if name and is_call and re.fullmatch(APP_NAME, name) else ""


def failed_deploy(view: View, app: str) -> HealthFinding | None:
    """Return the failure of an app's latest deploy, if that had outlasted its command."""
    entry = view.get(keys.deploy(app))
    if entry is None or not (entry.record.problem and entry.record.has_waited):
        return None
    deploy, number = entry.record, entry.record.version.version
    if deploy.state == "storing":
        return None
    outcome = "is current, but" if deploy.state == "done" else "failed its check, and isn't used:"
    work = deploy.failed_job and keys.job(deploy.failed_job)
    detail = f"version {number} {outcome} {deploy.problem}"
    return with_log(view, HealthFinding("failed", deploy.since_ms, detail, work))


def result_of_call(view: View, key: str, job: Job) -> HealthFinding | None:
    """Return the result of a finished call, or None if a map may run its failed items again."""
    is_partial = has_failed_items(job)
    if job.state == "succeeded" and not is_partial:  # kept cheap, as there are many
        return HealthFinding(job.state, job.since_ms, work=key)
    entry = view.get(keys.spec(keys.last(key)))
    assert entry is not None, "a job has its spec"
    retries = entry.record.retry.max_attempts > 1
    if is_partial:
        failed = HealthFinding("failed", job.since_ms, job.detail, key)
        return None if retries else with_log(view, failed)
    is_halved = has_several_items(job) and job.reason in CAUSED_BY_AN_ITEM
    return None if is_halved and (retries or entry.record.idempotent) else result_of(view, key, job)
