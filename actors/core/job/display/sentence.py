"""The one sentence with which lists and explanations say how a job stands.

Every row of a list has a sentence, so it may take only a few look-ups in the store. The reasons
that depend on the nodes' free capacity are in `actors/core/scheduling/explain.py`.
"""

from __future__ import annotations

from typing import Final

from actors.core.cluster.node_names import name_of
from actors.core.job.display.display_name import named
from actors.core.job.display.holds import why_held
from actors.core.job.display.notices import job_notices
from actors.core.job.files.held_runs import interrupted_ahead
from actors.core.job.files.moves import awaited_by
from actors.core.job.files.workspace import awaited_run
from actors.core.job.stopping.end_causes import INTERRUPTIONS, cause_of
from actors.core.job.stopping.failure_text import failure_text
from actors.core.job.usual_node.nodes import absence_of
from actors.core.job.usual_node.ties import tie_of
from actors.core.job.volumes.waits import wait_for_volume
from actors.core.job.waiting.permits import in_use
from actors.core.job.waiting.poll import is_unmet_check
from actors.core.spec.strict_shell import is_script_failure
from actors.core.store.view import View
from actors.core.text.stored_notices import without_repeats
from actors.model import keys
from actors.model.ids import short_id
from actors.model.job import TERMINAL, Job
from actors.model.spec import JobSpec

NEEDS_GPU: Final = " (needs a GPU)"  # it may be waiting for a slot instead
_TASKS_SEARCHED: Final = 16  # a list has a sentence for each of its jobs


def sentence_of(view: View, job_id: str, job: Job, spec: JobSpec) -> str:
    """Return a sentence without its subject, such as `interrupted at 20% for the server llm`."""
    if job.state in TERMINAL:
        return _finished(view, job_id, job) + _of_failed_task(view, job_id, job)
    if job.cancel_ms or job.stop:
        return "stopping"
    if interrupted_ahead(job):
        return f"on hold, {why_held(view, job)}"
    if job.is_held:
        is_running = view.count(keys.attempts_of(job_id))
        return "stopping for a hold" if is_running else f"on hold{_how_far(job)}"
    if job.state == "running":
        return _running(view, job_id, job, spec)
    if job.awaits:
        call = view.get(keys.call(job_id, job.awaits))
        return (
            f"waiting for {named(view, call.record.job)}"
            if call and call.record.job
            else "sleeping"
        )
    if job.state == "scheduled":
        return _scheduled(job, spec)
    if other := awaited_run(view, job_id, job):
        return workspace_wait(view, other)
    return _interrupted(view, job) or f"queued{_for_what(view, job, spec)}"


def workspace_wait(view: View, other: str) -> str:
    """Return the sentence of a job that waits for another run in its workspace."""
    return f"waiting for {named(view, other)} ({short_id(other)}) in its workspace"


def handed_to(pool: str) -> str:
    """Return the sentence of a job in a pool. Only the pool's holder knows whether it runs."""
    return f"handed to pool {pool}"


def are_tasks_waiting(view: View, job_id: str, job: Job) -> bool:
    """Return whether a running job is a fan-out of which no task runs."""
    return job.tasks > 1 and not view.count(keys.attempts_of(job_id))


def _finished(view: View, job_id: str, job: Job) -> str:
    why = job.detail
    if why and job.state == "succeeded":
        groups = job_notices(view, job_id, job, reads_tasks=False)
        why = without_repeats(why, (group.first for group in groups))
    if job.state == "failed":
        why = failure_text(job) or job.reason.replace("_", " ")
    return f"{job.state}: {' '.join(why.split())}" if why and why != job.state else job.state


def _of_failed_task(view: View, job_id: str, job: Job) -> str:
    """Return why one of a fan-out's first tasks has failed, unless its own log would say so."""
    if (job.state, job.reason) != ("failed", "tasks"):
        return ""
    for index in range(min(job.tasks, _TASKS_SEARCHED)):
        task = view.get(keys.task(job_id, index))
        if task is None or task.record.state != "failed":
            continue
        if task.record.reason != "exit" or is_script_failure(task.record.detail):
            why = task.record.detail or task.record.reason.replace("_", " ")
            return f"; task {index}: {' '.join(why.split())}"
    return ""


def _running(view: View, job_id: str, job: Job, spec: JobSpec) -> str:
    if job.displaced_by:
        return f"stopping for {named(view, job.displaced_by)}"
    if are_tasks_waiting(view, job_id, job):
        return f"tasks waiting{_for_what(view, job, spec)}"
    if spec.checkpoint and (move := awaited_by(view, keys.attempt(job_id, 0, job.n))):
        source = "a copy" if move.copy else f"node {name_of(view, move.source)}"
        return f"fetching its saved state from {source}"
    if spec.placement.pool is not None:
        return handed_to(spec.placement.pool)
    if job.tasks == 1 and (attempt := view.get(keys.attempt(job_id, 0, job.n))):
        session = view.get(keys.session(attempt.record.node))
        if session is not None and session.record.state != "up":
            return f"last seen running on node {name_of(view, attempt.record.node)}, which is away"
    return "running"


def _scheduled(job: Job, spec: JobSpec) -> str:
    if job.last and is_unmet_check(spec, job.reason, job.last[-1].exit_code):
        return f"waiting for check {job.n + 1}"
    return "waiting to retry" if job.n or job.fails else "scheduled"


def _interrupted(view: View, job: Job) -> str:
    """Return "" unless the job was requeued. A retry clears the job's reason."""
    cause = cause_of(job.last[-1]) if job.last and job.reason == job.last[-1].reason else ""
    why = INTERRUPTIONS.get(cause)
    if cause == "preemption" and view.get(keys.job(job.displaced_by)) is not None:
        why = f"for {named(view, job.displaced_by)}"
    return f"interrupted{_how_far(job)} {why}" if why else ""


def _how_far(job: Job) -> str:
    percent = job.last[-1].percent if job.last else 0
    return f" at {percent}%" if percent else ""


def _for_what(view: View, job: Job, spec: JobSpec) -> str:
    for limit in spec.concurrency:
        if in_use(view, limit) >= limit.max:
            return f" behind the {'rate limit' if limit.per_ms else 'key'} {limit.key}"
    if spec.placement.pool is not None:
        return f" for pool {spec.placement.pool}"
    if absent := _absent_usual_node(view, job, spec):
        return absent
    volume = None if job.workspace else wait_for_volume(view, job, spec)
    if volume is not None and volume.matters(view, spec):
        return f" for {volume.text(view)} (`--node` chooses another)"
    if spec.gpu is not None:
        return NEEDS_GPU
    return f" for node {name_of(view, spec.placement.node)}" if spec.placement.node else ""


def _absent_usual_node(view: View, job: Job, spec: JobSpec) -> str:
    tie = tie_of(view, job, spec)
    absence = absence_of(view, tie.node) if tie and tie.node else ""
    return f" while its node {name_of(view, tie.node)} {absence}" if tie and absence else ""
