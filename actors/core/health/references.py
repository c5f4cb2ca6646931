"""List the stored objects that a definition names, and find the names that lead nowhere.

Saving a definition, deleting an object and assessing health all use this list. A missing name is
no error, because the object may be created later. A job's name is never missing, because a one-off
job may have any name. It counts only when a definition with that name is deleted.
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from actors.core.dag.definition import plan_of
from actors.core.dag.step_references import step_references
from actors.core.spec.event_types import EVENT_FIELDS
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.problems import format_path
from actors.core.store.view import View
from actors.model import keys
from actors.model.hook import HookRecord
from actors.model.pipeline import Pipeline, PipelineSpec
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import EventSource, TriggerRecord

REFERRED_KINDS: Final = ("dataset", "module", "pipeline", "schedule", "secret")
_FILTERED_KINDS: Final = ("pipeline", "schedule")  # JobD's events have fields of these names
_JOB_EVENTS: Final = [
    type_ for type_ in EVENT_FIELDS if type_.startswith(("jobd:job:", "jobd:task:"))
]


class Reference(NamedTuple):
    """A name in a definition. `path` is its place in the spec."""

    kind: str
    name: str
    path: str

    @property
    def key(self) -> str:
        """The key of the object that it names."""
        return f"{self.kind}/{self.name}"


def references_of(view: View, key: str) -> Iterator[Reference]:
    """Yield the references of a stored pipeline, schedule, trigger or hook."""
    entry = view.get(key)
    record = entry.record if entry else None
    if isinstance(record, Pipeline) and (plan := plan_of(view, record.definition)):
        yield from references_of_steps(plan.spec)
    if not isinstance(record, Schedule | TriggerRecord | HookRecord):
        return
    target = record.target
    if target and target.kind == "pipeline":
        yield Reference("pipeline", target.name, "$.pipeline")
    elif target and (template := view.get(keys.template(target.name))):
        yield from references_of_job(template.record)
    if not isinstance(record, Schedule):
        yield from references_of_filter(record.events)
        yield from (Reference("secret", name, path) for name, path in _own_secrets(record))


def references_of_job(spec: JobSpec) -> Iterator[Reference]:
    """Yield the references of a job spec, apart from its trigger."""
    for variable, name in spec.secrets.items():
        yield Reference("secret", name, f"$.environment.{variable}")
    yield from (Reference("secret", each.secret, "$.files") for each in spec.secret_files)
    if spec.registry_secret:
        yield Reference("secret", spec.registry_secret, "$.registry_auth")
    datasets = (each.dataset for each in spec.files if each.dataset and not each.set)
    yield from (Reference("dataset", name, "$.files") for name in datasets)
    has_code = "code" in spec.backend or spec.files or spec.module_digest
    if JOB_TYPES[spec.type].has_modules and not has_code and "module" in spec.backend:
        yield Reference("module", spec.backend["module"], "$.module")


def references_of_steps(spec: PipelineSpec) -> Iterator[Reference]:
    """Yield the references of a pipeline, apart from its trigger."""
    for step in spec.steps:
        for path, kind, name in step_references(step):
            yield Reference(kind, name, format_path((*step.path, *path)))
        match step.trigger:
            case (
                {"event": {"type": types, "filter": dict(where)}}
                | {"event": {"type": types}, "filter": dict(where)}
                | {"event": types, "filter": dict(where)}
            ):
                names = (types,) if isinstance(types, str) else tuple(types)
                source = EventSource(names, tuple(where.items()))
                yield from references_of_filter(source, format_path((*step.path, "trigger")))


def references_of_filter(source: EventSource | None, place: str = "$") -> Iterator[Reference]:
    """Yield the pipelines, schedules and jobs that a filter for JobD's own events names."""
    if source is None:
        return
    where = {path.removeprefix("$."): values for path, values in source.where}
    for field, values in where.items():
        if kind := _kind_named_by(field, where, source.types):
            names = values if isinstance(values, list | tuple) else [values]
            plain = (each for each in names if isinstance(each, str) and "${" not in each)
            yield from (Reference(kind, each, f"{place}.filter.{field}") for each in plain if each)


def _kind_named_by(field: str, fields: Container[str], types: Sequence[str]) -> str:
    """Return the kind of object that a field of a filter names, or ""."""
    if field in _FILTERED_KINDS:
        return field if all(glob.startswith("jobd:") for glob in types) else ""
    if field != "name" or "pipeline" in fields or "step" in fields:  # those mean a step's job
        return ""
    is_about_jobs = any(fnmatchcase(type_, glob) for glob in types for type_ in _JOB_EVENTS)
    return "job" if is_about_jobs else ""


def means(view: View, reference: Reference, key: str) -> bool:
    """Return whether a reference means an object, whether or not that object still exists."""
    kind, name = keys.kind(key), keys.last(key)
    if kind == "app" and reference.kind in ("job", "schedule"):  # its schedules went with it
        is_gone = view.get(keys.template(reference.name)) is None
        return is_gone and reference.name.startswith(f"{name}-")
    if kind in ("schedule", "trigger", "pipeline") and reference.key == f"job/{name}":
        # Another definition may have this name, and the jobs.
        starters: set[keys.Key[Schedule | TriggerRecord]] = {
            keys.schedule(name),
            keys.trigger(name),
        }
        others = (view.get(other) for other in starters if other != key)
        return not any(other and other.record.target == Target("job", name) for other in others)
    return reference.key == key


def missing(view: View, references: Iterable[Reference]) -> list[Reference]:
    """Return the references whose objects don't exist."""
    return [each for each in references if each.kind != "job" and view.get(each.key) is None]


def _own_secrets(record: TriggerRecord | HookRecord) -> Iterator[tuple[str, str]]:
    if isinstance(record, TriggerRecord):
        names = record.webhook.secrets if record.webhook else ()
        yield from ((name, "$.webhook.auth.secret") for name in names)
    elif record.sends:
        names = *record.sends.secrets, *record.sends.told_secrets
        yield from ((name, "$.webhook") for name in names)
    elif record.alert:
        yield from ((name, "$.alert.to") for name in record.alert.to)
