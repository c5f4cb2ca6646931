"""Explain why a job or run exists and how it turned out, from its origin to its last log line."""

from __future__ import annotations

import asyncio
from heapq import nsmallest
from typing import TYPE_CHECKING, Final, NamedTuple

import msgspec

from actors.core import dag
from actors.core.job import job_span
from actors.core.store.view import View
from actors.errors import JobdError, Unavailable
from actors.model import keys
from actors.model.job import Job
from jobd.api.history.past_jobs import view_of
from jobd.api.history.past_runs import summary_of
from jobd.api.jobs.shown_lines import ShownLines
from jobd.api.overview.causes import chain_of
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery
from jobd.api.view_builders.jobs import attempts_of, find_job, last_attempt_of
from jobd.api.view_builders.runs import run_detail
from jobd.api.views.job_views import AttemptView
from jobd.api.views.story_views import AttemptOutcome, JobStory, RunStory, StepOutcome

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


SHOWN: Final = 20  # tasks of a fan-out, and steps of a run with a line of their log
LOOKED_AT: Final = 10  # lines at the end of a log: the last may be empty
LINE_CHARS: Final = 500
_GOOD: Final = ("succeeded", "running", "scheduled", "waiting", "pending")

ROUTES: Final = Routes()


@ROUTES.add("GET", "/jobs/{id}/why", "read", "Trace a job to its original cause", returns=JobStory)
async def why_job(call: Call[ReadQuery, None]) -> Reply:
    """Return the chain of causes that led to a job, and the outcome of its attempts."""
    job_id, gateway = call.path("id"), call.gateway
    view = await view_of(gateway, job_id)
    job = find_job(view, job_id).record
    shown = _attempts(view, job_id, job)
    lines = await asyncio.gather(*(_last_line(gateway, job_id, each) for each in shown))
    story = JobStory(
        trace_id=job_span(job_id, job.trace).trace_id,
        chain=await chain_of(gateway, keys.job(job_id)),
        attempts=[
            AttemptOutcome(**msgspec.structs.asdict(attempt), **line._asdict())
            for attempt, line in zip(shown, lines, strict=True)
        ],
        left_out=job.tasks - len(shown) if job.tasks > 1 else 0,
    )
    return Reply(story)


@ROUTES.add("GET", "/runs/{id}/why", "read", "Trace a run to its original cause", returns=RunStory)
async def why_run(call: Call[ReadQuery, None]) -> Reply:
    """Return the chain of causes that led to a pipeline run, and the outcome of its steps."""
    run_id, gateway = call.path("id"), call.gateway
    run = await summary_of(gateway, run_id)
    detail = run_detail(gateway.view, run, is_narrow=call.principal.is_narrow)
    graph = detail.graph
    failed = [step.job for step in graph if step.state == "failed" and step.job][:SHOWN]
    lines = await asyncio.gather(*(_last_line_of_job(gateway, job_id) for job_id in failed))
    said: dict[str | None, _Line] = dict(zip(failed, lines, strict=True))
    story = RunStory(
        trace_id=dag.run_span(run_id, run.run.trace).trace_id,
        chain=await chain_of(gateway, keys.run(run_id)),
        steps=[
            StepOutcome(**msgspec.structs.asdict(step), **said.get(step.job, _NOTHING)._asdict())
            for step in graph
        ],
        notices=detail.notices,
    )
    return Reply(story)


def _attempts(view: View, job_id: str, job: Job) -> list[AttemptView]:
    """Return the attempts of a job; of a fan-out the last one of a few tasks."""
    if job.tasks == 1:
        return list(attempts_of(view, job_id, job, 0))
    tasks = view.scan(keys.tasks_of(job_id))
    found = nsmallest(SHOWN, ((e.record.state in _GOOD, int(keys.last(key))) for key, e in tasks))
    last = [last_attempt_of(view, job_id, index) for _, index in found]
    return [attempt for attempt in last if attempt is not None]


class _Line(NamedTuple):
    """The last line of a log, or why it can't be read; neither where nothing was written."""

    last_line: str | None = None
    unread: str = ""


_NOTHING: Final = _Line()


async def _last_line_of_job(gateway: Gateway, job_id: str) -> _Line:
    try:
        view: View = await view_of(gateway, job_id)
    except JobdError as error:
        return _Line(unread=error.message)
    job = find_job(view, job_id).record
    attempts = _attempts(view, job_id, job)
    last = attempts[:1] if job.tasks > 1 else attempts[-1:]
    return await _last_line(gateway, job_id, last[0]) if last else _NOTHING


async def _last_line(gateway: Gateway, job_id: str, attempt: AttemptView) -> _Line:
    try:
        page = await gateway.reads.log(
            job_id, attempt.task, attempt.attempt, -LOOKED_AT, LOOKED_AT, None, node=attempt.node
        )
    except Unavailable as error:
        return _Line(unread=error.message)
    screen = ShownLines(LOOKED_AT)
    lines = (line.data.strip() for line in (*screen.add(page.records, page.gaps), *screen.flush()))
    return _Line(next(filter(None, lines), b"").decode(errors="replace")[:LINE_CHARS] or None)
