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
    """Return a job's project and its first name, as far as the store has the work behind it."""
    found = NO_PROJECT
    for _ in range(limits.CAUSE_DEPTH):
        job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
        if job is None or spec is None:
            break
        found = ProjectMark(name=job.record.name)
        if (own := spec.record.project_mark) is not None:
            return own._replace(name=own.name or found.name)
        cause = first_cause(view, job.record.cause)
        if cause is None or cause.kind != "job":
            return _project_behind(view, cause) or found
        job_id = cause.id
    return found


def _project_behind(view: View, cause: Cause | None) -> ProjectMark | None:
    if cause is not None and cause.kind == "run" and (run := view.get(keys.run(cause.id))):
        starter: str = keys.pipeline(run.record.pipeline)
    elif not (starter := starter_of(view, cause)):
        return None
    name = keys.last(starter)
    is_registrable = starter not in (keys.hook(name), keys.pipeline(name))
    if is_registrable and (registration := view.get(keys.registration(name))):
        return registration.record.project
    return project_mark_of(view, starter)._replace(name=name)
