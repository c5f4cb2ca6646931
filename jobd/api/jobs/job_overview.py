"""The handler for /jobs/overview: the screen of jobs that `jobctl ps` and the admin UI share.

It reads each group of states by itself, so that thousands of jobs in one can't hide another's.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from contextlib import aclosing
from typing import Final, get_args

from msgspec.structs import asdict, replace

from actors import limits
from actors.core.history.history import EndedJob
from actors.core.history.past_job import PastJob
from actors.core.job.display.notices import job_notices
from actors.core.job.display.overview import Row, Rows
from actors.core.store.view import View
from actors.errors import Unavailable
from actors.model import keys
from actors.model.job import TERMINAL, JobState
from jobd.api.base.pacing import paced
from jobd.api.history.callers import own_steps
from jobd.api.history.past_jobs import past_job_view
from jobd.api.jobs.job_filter import JobList, matching_jobs, past_filter
from jobd.api.jobs.jobs import as_listed
from jobd.api.jobs.pools import jobs_waiting_in_pools
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.view_builders.jobs import job_view
from jobd.api.view_builders.runs import run_view
from jobd.api.views.job_views import JobOverview, JobRow, JobView

_STATES: Final[frozenset[JobState]] = frozenset(get_args(JobState))
_GROUPS: Final = (
    {"running"},
    _STATES - TERMINAL - {"running"},
    TERMINAL - {"succeeded"},
    {"succeeded"},
)

ROUTES: Final = Routes()


class OverviewQuery(JobList, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The filters of a list of jobs. `limit` counts rows, and there is no second page.

    With `fold_maps`, one job stands for each Python `map`.
    """

    fold_maps: bool = False


@ROUTES.add(
    "GET",
    "/jobs/overview",
    "read",
    "List jobs for a screen",
    returns=JobOverview,
    subject=own_steps,
)
async def get_job_overview(call: Call[OverviewQuery, None]) -> Reply:
    """List the running jobs, the other unfinished jobs and the finished jobs, each newest first.

    The successes of a definition share a row, unless you filter by state, name, id, run or step.
    A step counts as a success of its pipeline only once its run has succeeded.
    The choice of rows is for people, so it may change. A narrow token must set `run`.
    """
    query, view, as_of = call.query, call.gateway.view, call.gateway.view.revision
    singles = (query.state, query.name, query.q, query.id_prefix, query.run, query.step)
    reading = _Reading(call, await jobs_waiting_in_pools(call.gateway), folds=not any(singles))
    wanted = set(query.state) or _STATES
    groups = [states for group in _GROUPS if (states := sorted(wanted.intersection(group)))]
    for states in groups:
        await reading.read_store(states)
    await reading.read_history([states for states in groups if states[0] in TERMINAL])

    rows, jobs = [], []
    for row in reading.rows.first(query.limit):
        if entry := view.get(keys.job(row.id)):
            jobs.append(job_view(view, row.id, entry))
        elif row.id in reading.past:
            jobs.append(past_job_view(reading.past[row.id]))
        else:
            continue  # it has left the store meanwhile
        rows.append(row)
    listed = zip(rows, await as_listed(call, jobs), strict=True)
    items = [await reading.item_of(row, job) for row, job in listed]
    more = reading.total - sum((row.jobs for row in rows), Counter[str]())
    overview = JobOverview(
        items=items,
        more=more.total(),
        more_unfinished=sum(n for state, n in more.items() if state not in TERMINAL),
        is_counted=reading.is_counted,
        partial=reading.is_partial,
    )
    return Reply(overview, revision=as_of)


class _Reading:
    """The rows of one request, and the number of matching jobs in each state."""

    def __init__(
        self, call: Call[OverviewQuery, None], unstarted: Collection[str], *, folds: bool
    ) -> None:
        self._gateway, self._query, self._now_ms = call.gateway, call.query, call.clock()
        self.rows = Rows(
            call.gateway.view, unstarted, folds_successes=folds, folds_maps=call.query.fold_maps
        )
        self._unstarted = len(unstarted)
        self.total = Counter[str]()
        self.past: dict[str, EndedJob] = {}
        self.is_counted = True
        self.is_partial = False
        self._tasks_left = limits.OVERVIEW_JOBS

    async def item_of(self, row: Row, job: JobView) -> JobRow:
        """Return a row with its newest job."""
        warned = [job_id async for job_id in paced(row.successes) if self._is_warned(job_id)]
        view, run_id = self._gateway.view, max(row.runs.values(), default="")
        last_run = view.get(keys.run(run_id)) if run_id else None
        return JobRow(
            **asdict(job),
            definition=row.definition or None,
            jobs=row.jobs.total(),
            warned=len({row.runs.get(job_id, job_id) for job_id in warned}),
            last_warned=max(warned, default=None),
            runs=len(set(row.runs.values())),
            last_run=run_view(view, run_id, last_run) if last_run else None,
        )

    def _is_warned(self, job_id: str) -> bool:
        view: View = PastJob(self.past[job_id]) if job_id in self.past else self._gateway.view
        if (entry := view.get(keys.job(job_id))) is None:
            return False
        if reads_tasks := 1 < entry.record.tasks <= self._tasks_left:
            self._tasks_left -= entry.record.tasks
        groups = job_notices(view, job_id, entry.record, reads_tasks=reads_tasks)
        return not all(group.is_ignored for group in groups)

    async def read_store(self, states: list[JobState]) -> None:
        """Add the newest jobs in some states."""
        query, most = self._query, limits.OVERVIEW_JOBS
        narrowing = (query.type, query.label, query.name, query.q, query.id_prefix, query.run)
        is_indexed = not any((*narrowing, query.step, query.since, query.until))
        if is_indexed and not query.fold_maps and states != ["succeeded"]:
            most = query.limit + (self._unstarted if states == ["running"] else 0)
        found, is_cut = Counter[str](), False
        matching = matching_jobs(self._gateway, replace(query, state=states), self._now_ms)
        async with aclosing(matching) as jobs:
            async for job_id, entry in jobs:
                found[entry.record.state] += job_id not in self.rows.ids
                if is_cut := not most:
                    break
                self.rows.add(job_id, entry.record)
                most -= not self.rows.map_of(entry.record)  # a large map must hide nothing
        if is_cut and is_indexed:
            counts = self._gateway.job_index.counts()
            found = Counter({state: counts.get(state, 0) for state in states})
        elif is_cut:
            self.is_counted = False
        self.total += found

    async def read_history(self, groups: list[list[JobState]]) -> None:
        """Add a page of evicted jobs for each group of states, if they could get a row."""
        query, horizon = self._query, self._gateway.cluster.evicted_below()
        if not groups or not horizon:
            return
        rows = self.rows.first(query.limit)
        if len(rows) == query.limit and rows[-1].state in TERMINAL and rows[-1].id >= horizon:
            self.is_counted = False
            return
        for states in groups:
            asked = past_filter(replace(query, state=states), self._now_ms, query.limit)
            before = min(asked.before or horizon, horizon)
            asking = self._gateway.past.list(
                replace(asked, before=before, folds_maps=query.fold_maps)
            )
            try:
                page = await (self._gateway.past.promptly(asking) if rows else asking)
            except Unavailable:
                if not rows:
                    raise
                self.is_partial = True
                return
            self.is_counted &= not page.more
            for ended in page.jobs:
                if ended.id not in self.past and not self._gateway.view.get(keys.job(ended.id)):
                    self.past[ended.id] = ended
                    self.total[ended.job.state] += ended.id not in self.rows.ids
                    self.rows.add(ended.id, ended.job)
