"""Tell the jobs that somebody has started by hand from those that a definition has started."""

from __future__ import annotations

from actors.core.health.origin import origin_of
from actors.core.job.origin.starter import runs_around, starter_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.cause import Cause
from actors.model.job import Job


def definition_revision(view: View, job_id: str, job: Job) -> int | None:
    """Return the revision of a job's definition, 0 without one, or None for a start by hand."""
    if job.run and (run := view.get(keys.run(job.run))):
        runs = list(runs_around(view, run.record))
        outermost_id = runs[-2].of_run if len(runs) > 1 else job.run
        if _is_by_hand(view, keys.run(outermost_id), runs[-1].cause):
            return None
        return run.record.pipeline_revision
    if _is_by_hand(view, keys.job(job_id), job.cause):
        return None
    name = starter_of(view, job.cause).partition("/")[2]
    template = view.get(keys.template(name))
    return template.revision if template is not None else 0


def _is_by_hand(view: View, key: str, cause: Cause | None) -> bool:
    if cause is None or cause.kind in ("retry", "broadcast"):
        return True
    return cause.kind in ("request", "schedule") and origin_of(view, key, cause).is_separate
