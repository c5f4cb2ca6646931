"""Word the warning about a restarted attempt that has begun its training anew."""

from __future__ import annotations

from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.notice import Notice


def started_over_notice(view: View, job_id: str, job: Job) -> Notice | None:
    """Return the notice about the first attempt of a job that has started over."""
    if (start := job.started_over) is None or (spec := view.get(keys.spec(job_id))) is None:
        return None
    attempt = f"attempt {start.n}" + (f" of task {start.task}" if job.tasks > 1 else "")
    text = (
        f"{attempt} started over at {start.counter} {start.first:.12g}, although an earlier "
        f"attempt had reached {start.counter} {start.reached:.12g}"
    )
    if not spec.record.can_resume:
        saving = "submit the job with `--resumable`, have the script save a checkpoint regularly"
    elif spec.record.is_resumable:
        saving = "have the script save a checkpoint regularly at a fixed path"
    else:
        saving = "have the script save a checkpoint regularly in `$JOBD_CHECKPOINT`"
    remedy = f"To resume instead, {saving}, and have it load that checkpoint whenever it starts"
    return Notice("started_over", text, remedy)
