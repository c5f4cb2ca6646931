"""Add the limits that could delete a job's results to its details."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.job.files.artifact_records import records_of
from actors.core.job.kept_files.artifacts import recorded_work
from actors.core.job.work import load
from actors.core.retention.other_limits import limits_on
from actors.core.store.view import View
from actors.model import keys
from jobd.api.views.job_views import JobDetail


def with_result_limits(view: View, job: JobDetail) -> JobDetail:
    """Add the limits on the files that `kept` lists, unless a user keeps them for good."""
    parts = filter(None, (job.output_kept, *job.kept))
    files = [part for part in parts if part.until and part.kind not in ("logs", "record")]
    is_costly = bool(files) and _was_costly(view, job.id)
    if not (is_costly or any(part.stays_longer for part in files)):
        return job
    named = (
        limit
        for part in files
        for limit in limits_on(
            view, part.kind, part.nodes, stays_longer=part.stays_longer, is_costly=is_costly
        )
    )
    return replace(job, result_limits=list(dict.fromkeys(named)))


def _was_costly(view: View, job_id: str) -> bool:
    if (first := next(records_of(view, job_id), None)) and first[1].is_costly:
        return True
    work = load(view, job_id, 0)
    return work is not None and bool(recorded_work(view, keys.attempt(job_id, 0, work.record.n)))
