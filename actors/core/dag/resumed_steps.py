"""Find the jobs and sub-runs that the steps of a rerun resume.

A step resumes the same step of the earlier run, if that began a checkpoint and didn't succeed. If
the earlier run was itself a resume, and ended before the step had a job, the search goes further
back. A step fails if its checkpoint is gone.
"""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.job.files.checkpoint import saved
from actors.core.job.resume import has_begun
from actors.core.job.work import load_job
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import Step


def job_to_resume(view: View, run_id: str, name: str, index: int | None) -> str:
    """Return the job whose checkpoint a step or an item takes over from a run, or ""."""
    step = _unsuccessful(view, run_id, name, index)
    return step.job if step is not None and _has_begun(view, step) else ""


def run_to_resume(view: View, run_id: str, name: str, index: int | None) -> str:
    """Return the sub-run whose steps a new sub-run resumes, or ""."""
    step = _unsuccessful(view, run_id, name, index)
    return step.run if step is not None and _has_begun(view, step) else ""


def steps_with_checkpoints(view: View, run_id: str) -> list[str]:
    """Return the steps that a rerun of a run could resume."""
    names: set[str] = set()
    for earlier in _resumed_runs(view, run_id):
        for key, entry in view.scan(keys.steps_of(earlier)):
            step = entry.record
            if step.state in ("failed", "cancelled") and (
                steps_with_checkpoints(view, step.run) if step.run else saved(view, step.job)
            ):
                names.add(keys.step_parts(key)[1])
    return sorted(names)


def _has_begun(view: View, step: Step) -> bool:
    """Return whether a step's job, or a job of its sub-run, has begun a checkpoint."""
    if not step.run:
        return (work := load_job(view, step.job)) is not None and has_begun(work)
    runs = map(keys.steps_of, _resumed_runs(view, step.run))
    return any(_has_begun(view, entry.record) for run in runs for _, entry in view.scan(run))


def _unsuccessful(view: View, run_id: str, name: str, index: int | None) -> Step | None:
    for earlier in _resumed_runs(view, run_id):
        entry = view.get(keys.step(earlier, name, index))
        if entry is not None and (entry.record.job or entry.record.run):
            return entry.record if entry.record.state != "succeeded" else None
    return None


def _resumed_runs(view: View, run_id: str) -> Iterator[str]:
    while run_id and (entry := view.get(keys.run(run_id))) is not None:
        yield run_id
        run_id = entry.record.resumes
