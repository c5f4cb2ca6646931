"""The handler for /jobs/summary: counts, typical durations and latest results.

A finished job is in both the store and the history for a while. To count it once, the history
counts the jobs that finished below the revision that it has reached, and the store counts the rest.
"""

from __future__ import annotations

import math
from collections import Counter
from itertools import islice
from typing import Annotated, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.history.history_port import CountJobs
from actors.core.history.job_tally import Group, GroupBy, Tally
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms
from actors.errors import InvalidInput, Unavailable
from jobd.api.base.stamp import stamp
from jobd.api.jobs.job_filter import JobList, matching_jobs, past_filter
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import PageSize, moment_or_ago
from jobd.api.view_builders.jobs import node_of_job
from jobd.api.views.summary_views import JobGroup, JobResult, JobSummary, TimeStep

_ALL_TIME_MS: Final = 1 << 53

ROUTES: Final = Routes()


class SummaryQuery(JobList, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The filters of a list of jobs. `limit` counts groups, and there is no second page.

    `step` is a length of time here (`1h`), and needs `since`.
    """

    by: GroupBy = "name"
    step: Annotated[str, Meta(extra_json_schema={"pattern": DURATION_PATTERN})] | None = None
    limit: PageSize = 100


@ROUTES.add("GET", "/jobs/summary", "read", "Count jobs", returns=JobSummary)
async def summarize_jobs(call: Call[SummaryQuery, None]) -> Reply:
    """Count jobs by state: in total, by group, and by time interval."""
    query, past, now_ms = call.query, call.gateway.past, call.clock()
    step_ms = _step_ms(query, now_ms)
    filters = msgspec.structs.replace(query, step=None)  # in a list it is a pipeline's step
    wanted = past_filter(filters, now_ms, query.limit + 1)
    try:
        reached, partial = await past.reached() if past.has_evicted(wanted.oldest) else 0, False
    except Unavailable:
        reached, partial = 0, True
    tally = await _count_store(call, filters, reached, step_ms)
    newest = tuple(islice(tally.groups, query.limit))
    candidates = set(newest)
    if reached:
        older = await past.count(CountJobs(wanted, reached, query.by, step_ms, newest))
        tally.merge(older)
        candidates.update(older.groups)
    shown = sorted(candidates, key=lambda key: tally.groups[key].newest, reverse=True)
    states = sum(map(Counter, tally.steps.values()), Counter[str]())
    steps = sorted(tally.steps.items()) if query.step else []
    return Reply(
        JobSummary(
            total=states.total(),
            states=dict(states),
            groups=[_group(key, tally.groups[key]) for key in shown[: query.limit]],
            more=len(tally.groups) > query.limit,
            steps=[TimeStep(stamp(start_ms), counts) for start_ms, counts in steps],
            partial=partial,
        )
    )


def _step_ms(query: SummaryQuery, now_ms: int) -> int:
    """Return the length of a step of time. Raises InvalidInput."""
    if query.step is None:
        return _ALL_TIME_MS
    step_ms = duration_ms(query.step)
    if not step_ms:
        raise InvalidInput(f"`step` must be a duration such as 1h, not {query.step!r}")
    until_ms = moment_or_ago("until", query.until, now_ms) or now_ms
    if until_ms - moment_or_ago("since", query.since, now_ms) > step_ms * limits.SUMMARY_STEPS:
        raise InvalidInput(
            f"the range has more than {limits.SUMMARY_STEPS} steps (SUMMARY_STEPS)",
            remedy="Use a later `since` or a longer `step`.",
        )
    return min(step_ms, _ALL_TIME_MS)


async def _count_store(
    call: Call[SummaryQuery, None], filters: JobList, reached: int, step_ms: int
) -> Tally:
    tally, by, view = Tally(), call.query.by, call.gateway.view
    unrecorded = matching_jobs(call.gateway, filters, call.clock(), finished_from=reached)
    async for job_id, entry in unrecorded:
        job = entry.record
        key = (node_of_job(view, job_id, job) or "") if by == "node" else getattr(job, by)
        tally.add(key, job.submitted_ms // step_ms * step_ms, job_id, job)
    return tally


def _group(key: str, group: Group) -> JobGroup:
    durations = sorted(each.run_ms or 0 for each in group.last if each.state == "succeeded")
    return JobGroup(
        key=key,
        total=sum(group.states.values()),
        states=group.states,
        p50_ms=_percentile(durations, 0.5),
        p95_ms=_percentile(durations, 0.95),
        last=[
            JobResult(r.id, r.state, stamp(r.submitted_ms), stamp(r.finished_ms), r.run_ms)
            for r in group.last
        ],
    )


def _percentile(ordered: list[int], share: float) -> int | None:
    return ordered[math.ceil(len(ordered) * share) - 1] if ordered else None
