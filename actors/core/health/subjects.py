"""Find the subjects whose health a job or a run affects."""

from __future__ import annotations

from typing import Final

from actors.core.cluster.node_names import name_of
from actors.core.dag.definition import plan_of
from actors.core.health.apps import app_of
from actors.core.job.origin.starter import runs_around, starter_of
from actors.core.store.view import Entry, View
from actors.core.trigger.health_subject import subject_of
from actors.model import keys
from actors.model.job import Job
from actors.model.run import Run
from actors.model.schedule import Schedule
from actors.model.spec import JobSpec
from actors.model.trigger import TriggerRecord

DEFINED_KINDS: Final = ("schedule", "trigger", "pipeline", "hook")


def subject_name(view: View, subject: str) -> str:
    """Return the name by which users know a subject."""
    if keys.is_under(subject, keys.JOBS) and (job := view.get(subject)):
        return job.record.name
    name = subject.split("/")[1]
    if subject.startswith((keys.RUNS, keys.STEPS)) and (run := view.get(keys.run(name))):
        return run.record.pipeline
    return name_of(view, name) if subject.startswith(keys.NODES) else name


def pause_revision(view: View, subject: str) -> int:
    """Return the revision of a paused subject's last change, or 0 if anything still starts it."""
    name = keys.last(subject)
    starters: list[Entry[Schedule | TriggerRecord]] = [
        entry
        for key in (keys.schedule(name), keys.trigger(name))
        if (entry := view.get(key)) is not None and subject_of(view, key) == subject
    ]
    if not all(entry.record.paused for entry in starters):
        return 0
    return max((entry.revision for entry in starters), default=0)


def subjects_of_job(view: View, key: str, job: Job, spec: JobSpec) -> tuple[str, ...]:
    """Return a job's subjects. An ordinary one-off job has none."""
    run = view.get(keys.run(job.run)) if job.run else None
    starter = _outermost(view, run.record) if run else starter_of(view, job.cause)
    own = (key,) if spec.notify or (spec.warn_after_ms and not starter) else ()
    whose = starter or app_of(job, spec)
    return (whose, *own) if whose else own


def subjects_of_run(view: View, key: str, run: Run) -> tuple[str, ...]:
    """Return a run's subjects."""
    pipeline = _outermost(view, run)
    return (pipeline, key) if notifies(view, run) else (pipeline,)


def notifies(view: View, run: Run) -> bool:
    """Return whether a run's own definition asks to notify."""
    plan = plan_of(view, run.definition)
    return plan is not None and plan.spec.notify


def _outermost(view: View, run: Run) -> str:
    *_, outermost = runs_around(view, run)
    return keys.pipeline(outermost.pipeline)
