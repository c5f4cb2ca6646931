"""A history for tests of the doors: ended jobs, runs and events, kept in lists."""

from __future__ import annotations

import asyncio
from typing import Any

from actors.core.history.history import EndedJob
from actors.core.history.history_port import (
    DeleteJob,
    EventsFound,
    FindFirstJobs,
    FindJob,
    FindRun,
    FoundJob,
    GetReached,
    JobPage,
    ListEvents,
    ListJobs,
    ListMapJobs,
    ListRuns,
    MapJobPage,
    RunPage,
    RunQuery,
)
from actors.core.history.list_order import Rank
from actors.core.history.query_result import QueryResult
from actors.errors import Unavailable
from actors.model.event import Event, matches
from actors.model.run import RunSummary
from jobd.api.history.past_jobs import job_rank
from jobd.api.history.past_runs import run_rank


class MemoryPast:
    """A history process in memory; its lists are sorted, but not filtered."""

    exists = True
    is_waking = False

    def __init__(self) -> None:
        self.jobs: dict[str, EndedJob] = {}
        self.runs: dict[str, RunSummary] = {}
        self.kept: list[Event] = []
        self.is_down = False
        self.delay_s = 0.0
        self.asked = 0
        self.deletions: list[tuple[str, ...]] = []

    async def ask(self, address: str, message: Any, *, timeout_s: float) -> Any:
        self.asked += 1
        if self.delay_s:
            await asyncio.sleep(self.delay_s)
        if self.is_down:
            raise Unavailable("the history is down")
        match message:
            case FindJob(job_id=job_id):
                return FoundJob(self.jobs[job_id]) if job_id in self.jobs else None
            case DeleteJob():
                ids = (message.job_id, *message.others)
                self.deletions.append(ids)
                return bool([self.jobs.pop(each) for each in ids if each in self.jobs])
            case FindRun(run_id=run_id):
                return self.runs.get(run_id)
            case ListJobs():
                ranks = [job_rank(message.order, i, each.job) for i, each in self.jobs.items()]
                ids, more = _page(ranks, message)
                return JobPage(tuple(self.jobs[job_id] for job_id in ids), more)
            case FindFirstJobs():
                return {}
            case ListMapJobs():
                return MapJobPage((), False)
            case GetReached():
                return 0
            case ListRuns():
                ranks = [run_rank(message.order, i, each.run) for i, each in self.runs.items()]
                ids, more = _page(ranks, message)
                return RunPage(tuple(self.runs[run_id] for run_id in ids), more)
            case ListEvents():
                return self._events(message)
            case RunQuery():
                return self.run(message)

    def _events(self, query: ListEvents) -> EventsFound:
        found = [
            event
            for event in self.kept
            if event.place > query.after and matches(event, query.types, query.subject)
        ]
        oldest = min((event.revision for event in self.kept), default=1 << 62)
        return EventsFound(tuple(found[: query.limit]), oldest, len(found) > query.limit)

    def run(self, query: RunQuery) -> QueryResult:
        return QueryResult(["sql"], ["VARCHAR"], [[query.sql]], truncated=False)


def _page(ranks: list[Rank], query: ListJobs | ListRuns) -> tuple[list[str], bool]:
    order = query.order
    found = sorted(filter(order.includes, ranks), reverse=order.is_descending)
    return [id_ for _, id_ in found[: query.limit]], len(found) > query.limit
