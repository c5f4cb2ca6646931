"""Find the saved work to which a job belongs, and so the node that it waits for."""

from __future__ import annotations

from typing import NamedTuple

from actors.core.job.origin.starter import runs_around, starter_of
from actors.core.job.usual_node.lookup import holds_all, is_placed, node_of_part
from actors.core.job.usual_node.nodes import current, work_node
from actors.core.job.usual_node.part import Part, function_part
from actors.core.job.work import load_job
from actors.core.python.app_name import APP
from actors.core.spec.machine_signs import is_unplaced, sign_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.saved_place import WorkNode
from actors.model.spec import JobSpec


class Tie(NamedTuple):
    """A job as a `part` of a definition or an app. Without a `node`, any node may claim it."""

    subject: str
    part: Part
    node: str

    @property
    def read(self) -> tuple[str, ...]:
        """The keys whose change may give the job another node."""
        records = keys.place(self.subject), keys.usual_node(self.subject)
        return (*records, keys.node(self.node)) if self.node else records


def may_be_tied(job: Job, spec: JobSpec) -> bool:
    """Return False for most one-off jobs, without reading anything."""
    return job.cause is not None or spec.app_call is not None or APP in spec.labels


def tie_of(view: View, job: Job, spec: JobSpec) -> Tie | None:
    """Return a job's tie, or None if it is a one-off job or has a placement."""
    if not (found := _saved_work_of(view, job, spec)):
        return None
    subject, part = found
    node = job.work_node
    if node is None or is_placed(view, subject, part):
        node = node_of_part(view, subject, part)
    run = view.get(keys.run(job.run)) if job.run and node.id else None
    if run is not None and run.record.node and part.is_step:  # an earlier release has begun it
        node = work_node(view, run.record.node)
    return Tie(subject, part, current(view, node))


def node_at_accept(view: View, job: Job, spec: JobSpec) -> WorkNode | None:
    """Return a new job's `work_node`, with which it outlasts an edit or a deletion of its work.

    A call needs none, because it follows its app's version.
    """
    if job.cause is None or spec.app_call is not None:
        return None
    original = load_job(view, job.retry_of) if job.retry_of else None
    if original is not None and _needs_of(original.spec) == _needs_of(spec):
        return original.job.work_node
    subject = _definition_of(view, job, spec) if view.count("place") and is_unplaced(spec) else ""
    node = node_of_part(view, subject, _as_part(view, job, spec)) if subject else None
    return node if node and node.id else None


def inherited_tie(view: View, job: Job, spec: JobSpec) -> str:
    """Return a new job's `stays_with`. It is stored, because a job may outlast its ancestors."""
    if job.cause is None or spec.app_call is not None or not is_unplaced(spec):
        return ""
    if job.retry_of and (original := view.get(keys.job(job.retry_of))):
        return original.record.stays_with
    if job.cause.kind != "job" or not (view.count("place") or view.count("usual")):
        return ""
    parent = load_job(view, job.cause.id)
    found = _saved_work_of(view, parent.job, parent.spec) if parent else None
    if found is None or not holds_all(view, subject := found[0]):
        return ""
    # Saved work that a job starts runs where its own saving has said.
    return subject if _namesake(view, spec) in ("", subject) else ""


def app_key_of(spec: JobSpec) -> str:
    """Return the key of the app to which a call, a class or a schedule belongs, or ""."""
    name = spec.app_call.app if spec.app_call else spec.labels.get(APP)
    return keys.app(name) if name else ""


def _saved_work_of(view: View, job: Job, spec: JobSpec) -> tuple[str, Part] | None:
    if not may_be_tied(job, spec) or not is_unplaced(spec):
        return None
    if job.cause is not None and job.cause.kind == "broadcast":
        return None
    if call := spec.app_call:
        return keys.app(call.app), function_part(call.function, call.queue, spec)
    if subject := _definition_of(view, job, spec):
        return subject, _as_part(view, job, spec)
    subject = job.stays_with or app_key_of(spec)
    return (subject, Part(spec, "a child", is_many=True)) if subject else None


def _definition_of(view: View, job: Job, spec: JobSpec) -> str:
    if job.cause is None:
        return ""
    if job.run:
        run = view.get(keys.run(job.run))
        return keys.pipeline(run.record.pipeline) if run else ""
    return starter_of(view, job.cause) or _namesake(view, spec)


def _as_part(view: View, job: Job, spec: JobSpec) -> Part:
    step = job.step.partition("/")[0]  # without the index of an item
    return Part(
        spec,
        step,
        is_step=bool(job.run),
        is_many=spec.fanned_out or _is_in_map(view, job.run, step),
        is_consumer=spec.batch is not None,
    )


def _is_in_map(view: View, run_id: str, step_name: str) -> bool:
    run = view.get(keys.run(run_id)) if run_id else None
    if run is None:
        return False
    outer_steps = [(outer.of_run, outer.of_step) for outer in runs_around(view, run.record)]
    steps = (view.get(keys.step(*place)) for place in ((run_id, step_name), *outer_steps))
    return any(step is not None and step.record.members >= 0 for step in steps)


def _namesake(view: View, spec: JobSpec) -> str:
    """Recognize saved work that another job has started, whose cause names only that job."""
    template = view.get(keys.template(spec.name))
    if template is None or sign_of(template.record) != sign_of(spec):
        return ""
    if _program_of(template.record) != _program_of(spec) and not sign_of(spec):
        return ""
    starters: tuple[str, ...] = keys.schedule(spec.name), keys.trigger(spec.name)
    return next((key for key in starters if view.get(key)), "")


def _needs_of(spec: JobSpec) -> tuple[object, ...]:
    return *_program_of(spec), spec.resources, spec.gpu, spec.devices


def _program_of(spec: JobSpec) -> tuple[object, ...]:
    named = (spec.backend.get(key) for key in ("image", "module", "function"))
    return spec.type, spec.argv, *named
