"""Word the hold of a job, and the way to end it."""

from __future__ import annotations

from actors.core.job.display.display_name import named
from actors.core.job.files.held_runs import held_runs, interrupted_ahead
from actors.core.job.files.workspace import workspace_of
from actors.core.store.view import View
from actors.model.ids import short_id
from actors.model.job import Job


def hold_explanation(view: View, job_id: str, job: Job) -> str:
    """Return why a held job doesn't start."""
    if interrupted_ahead(job):
        return f"the job is on hold, {why_held(view, job)}. {release_advice(view, job)}"
    return f"the job is on hold; to continue, run `jobctl job release {job_id}`"


def why_held(view: View, job: Job) -> str:
    """Return the clause that explains the hold of a run behind an interrupted run."""
    other = interrupted_ahead(job)
    return f"because {named(view, other)} ({short_id(other)}) was interrupted in its workspace"


def release_advice(view: View, job: Job) -> str:
    """Return how to release all runs that are held in a run's workspace."""
    workspace = workspace_of(view, job.workspace)
    job_ids = held_runs(view, workspace) if workspace else {}
    return (
        "A run that you submit now goes first. Once the workspace's files are right, run "
        f"`jobctl job release {' '.join(job_ids)}`"
    )
