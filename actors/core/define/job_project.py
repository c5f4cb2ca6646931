"""Find the project of a job: its own, or that of the job or the definition that has started it."""

from __future__ import annotations

from actors import limits
from actors.core.define.projects import project_mark_of
from actors.core.job.origin.starter import first_cause, starter_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.cause import Cause
from actors.model.project import NO_PROJECT, ProjectMark


def project_of_job(view: View, job_id: str) -> ProjectMark:
    """Return a job's project, as far as the store has the work behind that job."""
    for _ in range(limits.CAUSE_DEPTH):
        job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
        if job is None or spec is None:
            break
        if spec.record.project_mark is not None:
            return spec.record.project_mark
        cause = first_cause(view, job.record.cause)
        if cause is None or cause.kind != "job":
            return _project_behind(view, cause)
        job_id = cause.id
    return NO_PROJECT


def _project_behind(view: View, cause: Cause | None) -> ProjectMark:
    if cause is not None and cause.kind == "run" and (run := view.get(keys.run(cause.id))):
        return project_mark_of(view, keys.pipeline(run.record.pipeline))
    if not (starter := starter_of(view, cause)):
        return NO_PROJECT
    name = keys.last(starter)
    if starter != keys.hook(name) and (registration := view.get(keys.registration(name))):
        return registration.record.project
    return project_mark_of(view, starter)
