"""Read the jobs, steps and functions of saved work, as far as they decide where it runs."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

from actors.core.dag.definition import plan_of
from actors.core.job.apps.deployed import code_of, stored_spec
from actors.core.job.usual_node.part import Part, function_part
from actors.core.python.app_name import APP
from actors.core.spec.machine_signs import is_fan_out
from actors.core.store.view import View
from actors.model import keys
from actors.model.app import App, AppCode
from actors.model.hook import HookRecord
from actors.model.pipeline import Pipeline, StepSpec
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec
from actors.model.trigger import TriggerRecord


def parts_of(view: View, subject: str) -> Iterator[Part]:
    """Yield the job of a stored definition, each step that has work, or each function of an app."""
    entry = view.get(subject)
    record = entry.record if entry else None
    if isinstance(record, App):
        yield from function_parts(code_of(view, record), partial(stored_spec, view, record))
    elif isinstance(record, Pipeline) and (plan := plan_of(view, record.definition)):
        yield from (step_part(step) for step in plan.spec.steps if step.has_work)
    elif spec := template_of(view, subject):
        yield Part(
            spec,
            is_many=spec.fanned_out or APP in spec.labels,
            is_consumer=isinstance(record, TriggerRecord) and record.stream is not None,
            is_server=isinstance(record, TriggerRecord) and record.serve is not None,
        )


def own_parts(view: View, subject: str) -> list[Part]:
    """Leave out sub-pipelines and calls of deployed functions, which have their own place."""
    is_app = subject.startswith(keys.APPS)
    return [part for part in parts_of(view, subject) if is_app or not is_borrowed(part)]


def is_borrowed(part: Part) -> bool:
    """Return whether a part of a definition runs other saved work."""
    if isinstance(part.work, JobSpec):
        return part.work.app_call is not None
    return bool(part.work.pipeline) or "deployed" in part.work.job


def template_of(view: View, subject: str) -> JobSpec | None:
    """Return the job that a schedule, a trigger or a hook starts, if it starts one."""
    entry = view.get(subject)
    if entry is None or not isinstance(entry.record, Schedule | TriggerRecord | HookRecord):
        return None
    target = entry.record.target
    template = view.get(keys.template(target.name)) if target and target.kind == "job" else None
    return template.record if template else None


def step_part(step: StepSpec) -> Part:
    """Return a step of a pipeline as a part."""
    return Part(step, step.name, is_step=True, is_many=step.map is not None or is_fan_out(step.job))


def function_parts(code: AppCode, spec_of: Callable[[str, int], JobSpec]) -> Iterator[Part]:
    """Yield each function on each of its queues. `spec_of` takes a function's name and a base."""
    for name, function in code.functions.items():
        for queue, base in {"": function.base, **function.queues}.items():
            yield function_part(name, queue, spec_of(name, base))
