"""Refuse a deletion that would take a kept job's files, unless its request says so."""

from __future__ import annotations

from actors.core.job.files.artifact_records import runs_of
from actors.core.job.files.checkpoint import custody_of, directory_of, lineage_of, saved
from actors.core.job.keeping import kept_until_ms
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys


def check_job_not_kept(view: View, job_id: str, now_ms: int) -> None:
    """Raise Conflict if a job is kept, or has taken over the checkpoint of a kept job."""
    is_kept = kept_until_ms(view, job_id) > now_ms
    for earlier in _sharing_its_checkpoint(view, job_id):
        if kept_until_ms(view, earlier) > now_ms:
            subject = f"job {job_id} is kept, and" if is_kept else f"job {job_id}"
            fact = f"{subject} continues the checkpoint of the kept job {earlier}"
            raise _refusal(f"{fact}, so it was not deleted", earlier)
    if is_kept:
        raise _refusal(f"job {job_id} is kept, so it was not deleted", job_id)


def check_run_not_kept(view: View, run_id: str, now_ms: int) -> None:
    """Raise Conflict if a job of a run or of its sub-runs is kept."""
    for key, entry in view.scan(keys.KEEPS):
        job_id = keys.last(key)
        if entry.record.until_ms > now_ms and run_id in runs_of(view, job_id):
            fact = f"job {job_id} of run {run_id} is kept"
            raise _refusal(f"{fact}, so the run was not deleted", job_id)


def _sharing_its_checkpoint(view: View, job_id: str) -> list[str]:
    """Return the jobs that a job resumes, as long as their checkpoint exists."""
    entry = view.get(keys.job(job_id))
    if entry is None or entry.record.workspace:  # a workspace outlives its jobs
        return []
    owner = custody_of(view, directory_of(job_id, entry.record)).owner
    return lineage_of(view, job_id)[1:] if saved(view, owner) else []


def _refusal(cause: str, kept_id: str) -> Conflict:
    remedy = (
        "To delete it anyway, add --even-if-kept (`even_if_kept` in a program), or first run "
        f"`jobctl job keep {kept_id} --undo`."
    )
    return Conflict(cause, remedy=remedy)
