"""Find the definition or the app whose usual node applies to a job."""

from __future__ import annotations

from typing import Final

from actors.core.cluster.adoption import is_member
from actors.core.job.origin.starter import runs_around, starter_of
from actors.core.job.usual_node.nodes import usual_of
from actors.core.job.usual_node.part import Part, child_part, function_part, stays
from actors.core.job.work import load_job
from actors.core.python.app_name import APP
from actors.core.spec.machine_signs import is_unplaced, sign_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.spec import JobSpec
from actors.model.usual_node import UsualNode

_NO_RECORD: Final = UsualNode()


def may_be_tied(job: Job, spec: JobSpec) -> bool:
    """Return False for most one-off jobs, without reading anything."""
    return job.cause is not None or spec.app_call is not None or APP in spec.labels


def tie_of(view: View, job: Job, spec: JobSpec) -> str:
    """Return the key of the definition or app whose node a job stays on, or "" for any node."""
    if not is_unplaced(spec):
        return ""
    if job.stays_with:
        return tie_to_app(view, spec) or _tie_of_child(view, job.stays_with, spec)
    if subject := definition_of(view, job, spec):
        usual = usual_of(view, subject) or _NO_RECORD
        part = as_part(view, job, spec)
        if (not _has_no_choice(view, usual) or part.sign) and stays(view, usual, part):
            return subject
    return "" if _is_of_broadcast(job) else tie_to_app(view, spec)


def tie_to_app(view: View, spec: JobSpec) -> str:
    """Return the key of an app on whose node an unplaced call stays, whoever makes it, or ""."""
    subject = app_key_of(spec)
    usual = usual_of(view, subject) if subject else None
    if usual is None or not usual.holds_all or _has_no_choice(view, usual):
        return ""
    return subject if stays(view, usual, _as_call(spec)) else ""


def inherited_tie(view: View, job: Job, spec: JobSpec) -> str:
    """Return a new job's `stays_with`. It is stored, because a job may outlast its ancestors."""
    if job.cause is None or spec.app_call is not None or not is_unplaced(spec):
        return ""
    if job.retry_of and (original := view.get(keys.job(job.retry_of))):
        return original.record.stays_with
    if job.cause.kind != "job" or not view.count("usual"):
        return ""
    parent = load_job(view, job.cause.id)
    subject = _holder_of(view, parent.job, parent.spec) if parent else ""
    # Saved work that a job starts runs where its own saving has said.
    return subject if subject and _namesake(view, spec) in ("", subject) else ""


def app_key_of(spec: JobSpec) -> str:
    """Return the key of the app to which a call, a class or a schedule belongs, or ""."""
    name = spec.app_call.app if spec.app_call else spec.labels.get(APP)
    return keys.app(name) if name else ""


def definition_of(view: View, job: Job, spec: JobSpec) -> str:
    """Return the key of a job's definition, or "" if that can't give the job a usual node."""
    if job.cause is None or not is_unplaced(spec):
        return ""
    if job.run:
        run = view.get(keys.run(job.run))
        return keys.pipeline(run.record.pipeline) if run else ""
    subject = starter_of(view, job.cause) or _namesake(view, spec)
    if spec.batch is not None and view.get(keys.usual_node(subject)) is None:
        return ""  # a success can't tell whether the consumer of an older release has spread
    return subject


def as_part(view: View, job: Job, spec: JobSpec) -> Part:
    """Return a job as a part of its definition."""
    if job.stays_with:
        return child_part(spec)
    step = job.step.partition("/")[0]  # without the index of an item
    return Part(
        spec,
        step,
        is_step=bool(job.run),
        is_fan_out=spec.fanned_out or _is_in_map(view, job.run, step),
        is_consumer=spec.batch is not None,
    )


def _as_call(spec: JobSpec) -> Part:
    call = spec.app_call
    return function_part(call.function, call.queue, spec) if call else Part(spec)


def _tie_of_child(view: View, subject: str, spec: JobSpec) -> str:
    usual = usual_of(view, subject)
    if usual is None or not usual.holds_all or _has_no_choice(view, usual):
        return ""
    return subject if stays(view, usual, child_part(spec)) else ""


def _holder_of(view: View, job: Job, spec: JobSpec) -> str:
    """Return the definition or app with which a job stays on a node that is or was alone, or ""."""
    if not is_unplaced(spec) or _is_of_broadcast(job):
        return ""
    if job.stays_with:
        return job.stays_with
    subject = definition_of(view, job, spec)
    if subject and _holds(view, subject, as_part(view, job, spec)):
        return subject
    app = app_key_of(spec)
    return app if app and _holds(view, app, _as_call(spec)) else ""


def _holds(view: View, subject: str, part: Part) -> bool:
    usual = usual_of(view, subject)
    return usual is not None and usual.holds_all and stays(view, usual, part)


def _is_of_broadcast(job: Job) -> bool:
    return job.cause is not None and job.cause.kind == "broadcast"


def _has_no_choice(view: View, usual: UsualNode) -> bool:
    """Return whether there is only one node, and the usual node hasn't been removed."""
    return view.count("node") < 2 and (not usual.node or is_member(view, usual.node))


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


def _program_of(spec: JobSpec) -> tuple[object, ...]:
    named = (spec.backend.get(key) for key in ("image", "module", "function"))
    return spec.type, spec.argv, *named
