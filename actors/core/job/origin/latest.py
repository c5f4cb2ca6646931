"""Find the current definition of a job's name, and compare the job with it."""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from actors.core.job.origin.run_changes import arguments_key
from actors.core.store.view import Entry, View
from actors.errors import Conflict
from actors.model import keys
from actors.model.cause import Cause
from actors.model.job import Job
from actors.model.run_changes import RunChanges
from actors.model.spec import JobSpec, Trigger


def find_template(view: View, job_id: str, job: Job) -> JobSpec:
    """Return the current definition of a job. Raises Conflict."""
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
    return template.record


def is_outdated(view: View, job_id: str) -> bool:
    """Return whether a job's definition has changed since the job's spec was taken from it."""
    job, spec = view.get(keys.job(job_id)), view.get(keys.spec(job_id))
    if job is None or spec is None or spec.record.batch or spec.record.server:
        return False
    template = template_of(view, job.record)
    if template is None or _first(view, job.record).cause is None:
        return False
    own, essence = spec.record, _essence(spec.record)
    while job and job.record.retry_of:  # a plain retry has only copied the spec
        earlier = view.get(keys.spec(job.record.retry_of))
        if earlier is None or _essence(earlier.record) != essence:
            break
        job, spec = view.get(keys.job(job.record.retry_of)), earlier
    return template.revision > spec.revision and _differs(template.record, own)


def _differs(template: JobSpec, spec: JobSpec) -> bool:
    """Return whether a definition differs from a job in more than the changes for that job."""
    if (changes := spec.changes) is None:
        return _essence(template) != _essence(spec)
    if _unchanged_part(template, changes) != _unchanged_part(spec, changes):
        return True
    if changes.whole_input or spec.input_digest:
        return False
    saved_input: object = _without(template.input or {}, changes.input_keys)
    kept_input: object = _without(spec.input or {}, changes.input_keys)
    return saved_input != kept_input


def _unchanged_part(spec: JobSpec, changes: RunChanges) -> JobSpec:
    if changes.args:
        backend = _without(spec.backend, (arguments_key(spec),))
        spec = replace(spec, argv=spec.argv[:1], backend=backend)
    if changes.tasks:
        spec = replace(spec, tasks=1)
    return replace(
        _essence(spec),
        environment=_without(spec.environment, changes.variables),
        secrets=_without(spec.secrets, changes.variables),
        files=tuple(source for source in spec.files if source.set not in changes.file_sets),
    )


def _without(value: Any, names: tuple[str, ...]) -> Any:
    if not isinstance(value, dict):
        return value
    return {name: item for name, item in value.items() if name not in names}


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
    spec = replace(spec, ignore=(), added=())
    spec = replace(spec, input=None, has_input=False, input_digest="", changes=None)
    limits = tuple(replace(each, key="") for each in spec.concurrency)
    return replace(spec, cache=cache, cache_lookup=None, concurrency=limits)
