"""Read the jobs, steps and functions of saved work, as far as they decide where it runs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from msgspec.structs import replace

from actors.core.dag.definition import plan_of
from actors.core.job.apps.deployed import code_of, find_function, stored_spec
from actors.core.job.usual_node.part import Part, function_part, is_covered
from actors.core.spec.machine_signs import is_fan_out, is_unplaced, is_unplaced_job
from actors.core.store.view import View
from actors.errors import JobdError
from actors.model import keys
from actors.model.app import App
from actors.model.hook import HookRecord
from actors.model.pipeline import Pipeline, StepSpec
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec
from actors.model.trigger import TriggerRecord
from actors.model.usual_node import UsualNode


def parts_of(view: View, subject: str) -> Iterator[Part]:
    """Yield the job of a stored definition, each step that has work, or each function of an app."""
    entry = view.get(subject)
    record = entry.record if entry else None
    if isinstance(record, App):
        yield from _functions(view, record)
    elif isinstance(record, Pipeline) and (plan := plan_of(view, record.definition)):
        yield from (_step(view, step) for step in plan.spec.steps if step.has_work)
    elif template := template_of(view, subject):
        spec = _with_function(view, template)
        is_consumer = isinstance(record, TriggerRecord) and record.stream is not None
        yield Part(
            spec,
            may_stay=is_unplaced(spec),
            is_fan_out=spec.fanned_out,
            is_consumer=is_consumer,
            is_server=isinstance(record, TriggerRecord) and record.serve is not None,
        )


def template_of(view: View, subject: str) -> JobSpec | None:
    """Return the job that a schedule, a trigger or a hook starts, if it starts one."""
    entry = view.get(subject)
    if entry is None or not isinstance(entry.record, Schedule | TriggerRecord | HookRecord):
        return None
    target = entry.record.target
    template = view.get(keys.template(target.name)) if target and target.kind == "job" else None
    return template.record if template else None


def covered_parts(view: View, subject: str, usual: UsualNode) -> list[Part]:
    """Return the parts for which a usual node is meant."""
    return [part for part in parts_of(view, subject) if is_covered(usual, part)]


def signed_parts(view: View, subject: str) -> Iterator[Part]:
    """Yield the parts whose sign gives a definition a usual node. Fan-outs are meant to spread."""
    if not subject.startswith(keys.APPS):
        yield from (part for part in parts_of(view, subject) if not part.is_fan_out and part.sign)


def sign_of_definition(view: View, subject: str) -> str:
    """Return the first path or address that ties a stored definition to its machine, or ""."""
    return next((part.sign for part in signed_parts(view, subject)), "")


def fits_on(view: View, subject: str, usual: UsualNode, node: str) -> bool:
    """Return whether a node could run any part that would stay on it."""
    return any(part.fits(view, node) for part in covered_parts(view, subject, usual))


def _functions(view: View, app: App) -> Iterator[Part]:
    for name, function in code_of(view, app).functions.items():
        if function.private:  # it belongs to a schedule
            continue
        for queue, base in {"": function.base, **function.queues}.items():
            spec = stored_spec(view, app, name, base)
            yield function_part(name, queue, spec, may_stay=is_unplaced(spec))


def _step(view: View, step: StepSpec) -> Part:
    fans_out = step.map is not None or is_fan_out(step.job)
    part = Part(step, step.name, is_unplaced_job(step.job), is_step=True, is_fan_out=fans_out)
    if "deployed" not in step.job or part.spec is None:
        return part
    spec = _with_function(view, part.spec)
    return Part(spec, step.name, is_unplaced(spec), is_step=True, is_fan_out=fans_out)


def _with_function(view: View, template: JobSpec) -> JobSpec:
    """A call by name gets its variables and its placement from the app's current version."""
    if template.app_call is not None:
        with suppress(JobdError):  # the function is gone, which its jobs will report
            spec = find_function(view, template.app_call).template
            return replace(spec, app_call=template.app_call)
    return template
