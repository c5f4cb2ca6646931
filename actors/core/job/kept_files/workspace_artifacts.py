"""Decide about artifacts at the start of a workspace's run: those of the run before, and copies.

A finished run lacks its artifacts if it was cancelled while it was held or interrupted, if its
attempt was lost, or if collecting has failed. They are stored before the next run can change them.
While the node lacks room for them, each further run fails before it changes anything.
"""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from actors.core.files.patterns import Patterns
from actors.core.job.files.artifact_records import keep_artifacts
from actors.core.job.files.workspace import attempts_that_ran, find_workspace, is_lost, last_run
from actors.core.job.kept_files.artifacts import has_record
from actors.core.job.work import Work, load_job
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.job_files import ArtifactRecord
from actors.model.spec import JobSpec


def uncollected_run(view: View, job_id: str) -> Work | None:
    """Return a job that has finished without the artifacts of the last attempt that ran."""
    work = load_job(view, job_id)
    if work is None or work.job.state not in TERMINAL or work.spec.artifacts is None:
        return None
    ran = attempts_that_ran(work.job)
    is_collected = any(
        has_record(view, keys.attempt(job_id, 0, n)) for n in (*ran[-1:], work.job.n)
    )
    return None if is_collected or not ran else work


def check_collected(view: View, workspace_id: str) -> None:
    """Raise Conflict if a run's artifacts would go with their workspace. Raises NotFound."""
    workspace = find_workspace(view, workspace_id).record
    last = uncollected_run(view, last_run(view, workspace))
    if last and not is_lost(view, workspace):
        raise Conflict(
            f"only the workspace has the uncollected artifacts of job {last.job_id}",
            remedy="any further run in the workspace stores them first; to give them up, run "
            f"`jobctl job delete {last.job_id}`",
        )


def losing_artifacts(view: View, workspace_id: str, paths: Iterable[str]) -> str:
    """Return the run whose uncollected artifacts may be at or below some paths, or ""."""
    last = uncollected_run(view, last_run(view, find_workspace(view, workspace_id).record))
    if last is None or last.spec.artifacts is None:
        return ""
    patterns = Patterns(last.spec.artifacts.paths)
    return last.job_id if any(map(patterns.may_cover_inside, paths)) else ""


def keep_late_artifacts(
    view: View, job_id: str, node: str, record: ArtifactRecord, now_ms: int
) -> Txn | None:
    """Return the transaction that records them, or None if the job needs none any more."""
    if (work := uncollected_run(view, job_id)) is None:
        return None
    kept = keep_artifacts(view, work, node, record, now_ms)
    return Txn((*work.checks(), *kept.checks), kept.ops, now_ms=now_ms)


def without_copied(view: View, job_id: str, spec: JobSpec, last_job: str) -> JobSpec:
    """Leave out other jobs' artifacts that this run, or the run that it resumes, has copied."""
    work, last = load_job(view, job_id), load_job(view, last_job)
    if work is None or last is None or last_job not in (job_id, work.job.resumes):
        return spec
    copied = [source for source in last.spec.files if source.job]
    return replace(spec, files=tuple(source for source in spec.files if source not in copied))
