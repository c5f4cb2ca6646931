"""Give a pending output (`actors/core/job/files/output_records.py`) the worth that it will have."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.dag.reuses import Reuses
from actors.core.job.files.output_records import pending_output
from actors.core.retention.artifacts import result_of
from actors.core.store.view import View
from actors.core.worth import Result, Worth, worth_of
from actors.model import keys


def pending_result(view: View, job_id: str, task: int, now_ms: int) -> Result | None:
    """Return the facts about a task's pending output, unless that has expired."""
    if (record := pending_output(view, job_id, task)) is None:
        return None
    result = result_of(view, keys.stored_output(job_id, task), record, Reuses(), now_ms)
    return None if worth_of(result, now_ms) == Worth.EXPIRED else result


def results_of_task(view: View, job_id: str, task: int, now_ms: int) -> Iterator[Result]:
    """Yield the facts about a task's artifacts and, if the work was costly, its large output."""
    for key in (keys.artifacts(job_id, task), keys.stored_output(job_id, task)):
        if (entry := view.get(key)) is not None:
            yield result_of(view, key, entry.record, Reuses(), now_ms)
    if pending := pending_result(view, job_id, task, now_ms):
        yield pending
