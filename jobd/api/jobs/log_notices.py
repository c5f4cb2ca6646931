"""Tell the readers of a log stream why the log has paused or is slow, and when it continues."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.cluster.node_names import name_of
from actors.core.job.display.idle_actor import idle_actor_notice
from actors.core.job.display.started_over import started_over_notice
from actors.core.job.display.unused_gpu import unused_gpu_notice
from actors.core.job.work import load
from actors.core.store.view import View
from actors.model import keys
from actors.model.call import SUSPENDED
from actors.model.job import TERMINAL, UnusedGpu
from jobd.api.view_builders.jobs import node_of_attempt


def notices_during(view: View, job_id: str, task: int, attempt: int) -> Iterator[str]:
    """Yield the notices about a running attempt."""
    if (entry := view.get(keys.job(job_id))) is None:
        return
    job, notices = entry.record, []
    if job.unused_gpu == UnusedGpu(task, attempt, is_long=True):
        notices.append(unused_gpu_notice(view, job_id, job))
    if job.kept_gpu and job.kept_gpu.is_first:
        notices.append(idle_actor_notice(view, job_id, job))
    if job.has_started_over(task, attempt):
        notices.append(started_over_notice(view, job_id, job))
    for notice in filter(None, notices):
        if (spec := view.get(keys.spec(job_id))) and notice.code not in spec.record.ignore:
            yield f"warning: {notice.line}"


def notices_after(view: View, job_id: str, task: int, attempt: int) -> Iterator[str]:
    """Yield the notices that follow the log of a finished attempt, or precede the first (0)."""
    if (work := load(view, job_id, task)) is None:
        return
    record, of_task = work.record, f" of task {task}" if work.spec.fanned_out else ""
    if record.n <= attempt and record.state in TERMINAL:
        return
    ended = next((each for each in record.last if each.n == attempt), None)
    if ended is not None and ended.outcome in ("preempted", "lost") and ended.reason != SUSPENDED:
        yield f"attempt {attempt}{of_task} was interrupted: {ended.detail or ended.reason}"
        if record.n > attempt and (node := node_of_attempt(view, job_id, task, attempt + 1)):
            yield f"attempt {attempt + 1}{of_task} has started on node {name_of(view, node)}"
    if record.n <= attempt and work.job.is_held:
        yield f"the job is on hold; release it with `jobctl job release {job_id}`"
