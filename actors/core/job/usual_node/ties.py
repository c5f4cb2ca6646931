"""Find the definition whose usual node applies to a job."""

from __future__ import annotations

from actors.core.job.starter import runs_around, starter_of
from actors.core.job.usual_node.nodes import misfit_of, usual_of
from actors.core.spec.machine_signs import is_unplaced, sign_of
from actors.core.store.level import level_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.spec import JobSpec
from actors.model.usual_node import SAVING_SCHEMA


def tie_of(view: View, job: Job, spec: JobSpec) -> str:
    """Return the key of the definition whose node a job stays on, or "" if it may run anywhere."""
    subject = definition_of(view, job, spec)
    if not subject or sign_of(spec):
        return subject
    if not is_command(view, spec) or view.count("node") < 2:
        return ""
    usual = usual_of(view, subject)
    if usual is None or not usual.node:
        return ""
    # Its saving has said that such a step runs elsewhere, so that is no move.
    return "" if job.run and misfit_of(view, usual.node, spec) else subject


def definition_of(view: View, job: Job, spec: JobSpec) -> str:
    """Return the key of a job's definition, or "" if the job can have no usual node."""
    if job.cause is None or not is_unplaced(spec):
        return ""
    if job.run:
        subject = _pipeline_of(view, job)
    else:
        subject = starter_of(view, job.cause) or _namesake(view, spec)
    if spec.batch is not None and view.get(keys.usual_node(subject)) is None:
        return ""  # a success can't tell whether the consumer of an older release has spread
    return subject


def is_command(view: View, spec: JobSpec) -> bool:
    """Return whether a job stays on its definition's usual node even without a sign."""
    return spec.type == "command" and spec.batch is None and level_of(view) >= SAVING_SCHEMA


def _pipeline_of(view: View, job: Job) -> str:
    """Return a step's own pipeline, or "" inside a map, which is a fan-out."""
    run = view.get(keys.run(job.run))
    if run is None:
        return ""
    own_step = job.step.partition("/")[0]  # without the index of an item
    outer_steps = [(outer.of_run, outer.of_step) for outer in runs_around(view, run.record)]
    for run_id, name in ((job.run, own_step), *outer_steps):
        step = view.get(keys.step(run_id, name))
        if step is not None and step.record.members >= 0:
            return ""
    return keys.pipeline(run.record.pipeline)


def _namesake(view: View, spec: JobSpec) -> str:
    """Recognize saved work that another job has started, whose cause names only that job."""
    template = view.get(keys.template(spec.name))
    if template is None or sign_of(template.record) != sign_of(spec):
        return ""
    if template.record.argv != spec.argv and not sign_of(spec):
        return ""
    starters: tuple[str, ...] = keys.schedule(spec.name), keys.trigger(spec.name)
    return next((key for key in starters if view.get(key)), "")
