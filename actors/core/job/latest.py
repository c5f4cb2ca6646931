"""Compare a job with the current definition of its name, and give that the job's input."""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from actors.core.job.input import whole, with_input
from actors.core.store.view import Entry, View
from actors.errors import Conflict
from actors.model import keys
from actors.model.cause import Cause
from actors.model.job import Job
from actors.model.spec import JobSpec, Trigger


def latest_spec(view: View, job_id: str, job: Job, spec: JobSpec, given: Any = None) -> JobSpec:
    """Return the current definition with the job's input, or with `given` instead.

    Keys that the definition's own input has gained are added. Raises Conflict, InvalidInput.
    """
    template = template_of(view, job)
    if template is None:
        raise Conflict(
            f"job {job_id} is a step of run {job.run}"
            if job.run
            else f"no saved job, schedule or trigger is named {job.name}",
            remedy=f"Use `jobctl retry run/{job.run} --latest`."
            if job.run
            else "Retry the job without --latest, or submit its new spec.",
        )
    value, own = whole(view, spec).input if given is None else given, template.record.input
    if isinstance(value, dict) and isinstance(own, dict):
        value = own | value
    return with_input(replace(template.record, idempotency_key=None), value)


def is_outdated(view: View, job_id: str) -> bool:
    """Return whether a job's definition has changed since the job's spec was taken from it."""
    job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
    if job is None or spec is None or spec.record.batch or spec.record.server:
        return False
    template, essence = template_of(view, job.record), _essence(spec.record)
    if template is None or _first(view, job.record).cause is None:
        return False
    while job and job.record.retry_of:  # a plain retry has only copied the spec
        earlier = view.get(keys.spec(job.record.retry_of))
        if earlier is None or _essence(earlier.record) != essence:
            break
        job, spec = view.get(keys.job(job.record.retry_of)), earlier
    return template.revision > spec.revision and _essence(template.record) != essence


def template_of(view: View, job: Job) -> Entry[JobSpec] | None:
    """Return the template that has a job's name, whatever its trigger is now, or its hook's."""
    if job.run or job.parent:
        return None
    match _first(view, job).cause:
        case Cause("hook", via=(*_, hook)):
            return view.get(keys.template(f"hook:{keys.last(hook)}"))
    return view.get(keys.template(job.name))


def _first(view: View, job: Job) -> Job:
    while job.retry_of and (earlier := view.get(keys.job(job.retry_of))):
        job = earlier.record
    return job


def _essence(spec: JobSpec) -> JobSpec:
    """Return a spec without the fields in which the jobs of one definition differ."""
    cache = spec.cache and replace(spec.cache, refresh=False)
    spec = replace(spec, source="", origin=None, trigger=Trigger(), idempotency_key=None)
    spec = replace(spec, input=None, has_input=False, input_digest="")
    limits = tuple(replace(each, key="") for each in spec.concurrency)
    return replace(spec, cache=cache, cache_lookup=None, concurrency=limits)
