"""Hold the runs that were queued behind an interrupted run of their workspace.

They would evaluate or overwrite half of its work. Rules:
- The transaction that ends the interrupted run holds them, and names it in their `after_failure`.
  It checks and rewrites the workspace, so a new run is either held too, or goes first.
- Each stays held until the user releases it. It then is an ordinary run again.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.job.files.workspace import unfinished_runs
from actors.core.job.work import Work, load_job, put
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.workspace import Workspace


def with_runs_held(view: View, interrupted: Work, txn: Txn) -> Txn:
    """Add the holds, if any, to the transaction in which a job ends as interrupted."""
    key = keys.workspace(interrupted.job.workspace)
    if not interrupted.job.workspace or (entry := view.get(key)) is None:
        return txn
    others = (each for each in unfinished_runs(view, entry.record) if each != interrupted.job_id)
    behind = [work for job_id in others if (work := load_job(view, job_id))]
    held = (
        put(work.key, replace(work.job, is_held=True, after_failure=interrupted.job_id))
        for work in behind
    )
    return replace(
        txn,
        checks=(*txn.checks, at(key, entry.revision), *(e for w in behind for e in w.checks())),
        ops=(put(key, entry.record), *held, *txn.ops),
        events=(*txn.events, *(work.event("held") for work in behind if not work.job.is_held)),
    )


def interrupted_ahead(job: Job) -> str:
    """Return the interrupted run for which a run is held, or ""."""
    return job.after_failure if job.is_held and not job.n else ""


def held_runs(view: View, workspace: Workspace) -> dict[str, Job]:
    """Return the runs that are held for an interruption, in the order of their turns."""
    runs = ((job_id, view.get(keys.job(job_id))) for job_id in unfinished_runs(view, workspace))
    return {job_id: e.record for job_id, e in runs if e and interrupted_ahead(e.record)}
