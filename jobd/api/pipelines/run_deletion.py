"""Delete a finished run with its jobs and sub-runs, from the store and from the history."""

from __future__ import annotations

from functools import partial

from actors.core.retention.kept_deletion import check_run_not_kept
from jobd.api.history.merged_pages import Merged
from jobd.api.history.past_jobs import merged_jobs
from jobd.api.jobs.job_deletion import DeletionQuery, erase_jobs, protect_kept
from jobd.api.jobs.job_filter import JobList, matching_jobs, past_filter
from jobd.api.pipelines.run_list import RunList, page_of_runs
from jobd.api.routing.call import Call
from jobd.api.views.job_views import JobView
from jobd.api.views.run_views import RunView


async def erase_run(call: Call[DeletionQuery, None], run_id: str) -> None:
    """Delete the run's row in the history last, so that a repeated request still finds the run."""
    gateway, now_ms, steps = call.gateway, call.clock(), JobList(run=run_id)
    await gateway.past.reached()  # so that nothing is deleted while the history is down
    await protect_kept(call, check_run_not_kept, run_id)
    await gateway.pipelines.delete_run(run_id)
    while sub_runs := _ids(await page_of_runs(gateway, RunList(of_run=run_id), now_ms)):
        for sub_run in sub_runs:
            await erase_run(call, sub_run)
    present = partial(matching_jobs, gateway, steps, now_ms)
    asked = past_filter(steps, now_ms, steps.limit)
    while jobs := _ids(await merged_jobs(gateway, present, asked, "")):
        await erase_jobs(call, jobs)
    await gateway.past.delete(run_id)


def _ids(page: Merged[RunView] | Merged[JobView]) -> list[str]:
    return [item.id for item in page.items]
