"""Describe how a job or a run has ended."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.dag.definition import plan_of
from actors.core.dag.standing import standing_of
from actors.core.dag.verdict import fatal_step
from actors.core.job.stopping.failure_text import failure_text
from actors.core.store.view import View
from actors.core.upgrade.earlier import released_cause
from actors.model import keys
from actors.model.health import HealthFinding, SeparateFailure, shortened
from actors.model.job import Job, Progress
from actors.model.run import RUN_SUCCEEDED, Run

_OLDER_CHARS: Final = 100  # so that a full list fits into a message


def result_of(view: View, key: str, work: Job | Run) -> HealthFinding:
    """Return the result of finished work. Work that its next run had to cancel has failed."""
    state: str = "succeeded" if work.state in RUN_SUCCEEDED else work.state
    detail = work.detail or work.reason
    if state == "succeeded":
        took_s = max(0, work.since_ms - (work.started_ms or work.since_ms)) // 1000
        detail = f"it took {timedelta(seconds=took_s)}"
        if work.state == "succeeded_with_warnings":
            detail += ", and it has warnings"
    elif state == "cancelled" and (work.stop_cause or released_cause(state, detail)) == "next_run":
        state, detail = "failed", "it was still unfinished when the next run was due"
    elif is_rejected(view, key, work):
        state = "cancelled"
    elif isinstance(work, Job) and state == "failed":
        detail = failure_text(work) or detail
    return with_log(view, HealthFinding(state, work.since_ms, detail, key))


def is_rejected(view: View, key: str, work: Job | Run) -> bool:
    """Return whether a run has failed only because a person has rejected a step."""
    if not isinstance(work, Run) or (work.state, work.reason) != ("failed", "step"):
        return False
    if (plan := plan_of(view, work.definition)) is None:
        return False
    steps = standing_of(view, keys.last(key)).steps
    others = [name for name, step in steps.items() if step.reason != "rejected"]
    return len(others) < len(steps) and not fatal_step(plan, steps, others)


def listed(failures: Sequence[SeparateFailure]) -> tuple[SeparateFailure, ...]:
    """Return the newest failures. Only the last one keeps its whole detail."""
    *older, last = failures[-limits.HEALTH_FAILED_RUNS :]
    return (*(replace(each, finding=shortened(each.finding, _OLDER_CHARS)) for each in older), last)


def is_inconclusive(view: View, key: str, work: Job | Run) -> bool:
    """Return whether finished work says nothing about its definition.

    That is a failed batch whose records get further jobs, or a rerun that had nothing to repeat.
    """
    if isinstance(work, Job):
        spec = view.get(keys.spec(keys.last(key))) if work.state != "succeeded" else None
        batch = spec.record.batch if spec else None
        return batch is not None and batch.end - batch.offset > 1
    if work.rerun_from != "failed" or work.latest:
        return False
    earlier = view.get(keys.run(work.parent_run))
    return earlier is not None and earlier.record.state == work.state == "succeeded"


def with_log(view: View, finding: HealthFinding) -> HealthFinding:
    """Add the job, the task and the node that best explain a finding."""
    job_id = _job_of(view, finding.work)
    job = view.get(keys.job(job_id))
    if job is None:
        return finding
    progress: Progress = job.record
    task = 0
    for key, entry in view.scan(keys.tasks_of(job_id)):
        if entry.record.state == job.record.state:
            task, progress = int(keys.last(key)), entry.record
            break
    attempt = view.get(keys.attempt(job_id, task, progress.n))
    node = attempt.record.node if attempt else progress.last[-1].node if progress.last else ""
    return replace(finding, job=job_id, task=task, node=name_of(view, node))


def _job_of(view: View, key: str) -> str:
    """Return a job's id, or the job of the step at which a run has failed or stands."""
    run = view.get(key) if keys.is_under(key, keys.RUNS) else None
    if run is None:
        return keys.last(key)
    if run.record.state in RUN_SUCCEEDED:
        return ""
    fatal = ""
    if run.record.reason == "step" and (plan := plan_of(view, run.record.definition)):
        fatal = fatal_step(plan, standing_of(view, keys.last(key)).steps, plan.graph.nodes)
    steps = []
    for step_key, entry in view.scan(keys.steps_of(keys.last(key))):
        step = entry.record
        if step.state != "succeeded" and (step.job or step.run):
            is_fatal = keys.step_parts(step_key)[1] == fatal
            steps.append((is_fatal, step.state == run.record.state, step.job, step.run))
    if not steps:
        return ""
    _, _, job_id, child = max(steps)
    return job_id or _job_of(view, keys.run(child))
