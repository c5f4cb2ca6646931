"""The handler for /jobs/{id}/metrics, and the progress of the running jobs in a list."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

from msgspec.structs import asdict, replace

from actors import limits
from actors.core.metrics.series import continued
from actors.core.metrics.summary import AttemptMetrics, ReadMetrics
from actors.core.store.view import View
from actors.errors import JobdError, NodeUnreachable, NotFound
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.metric import Metric
from jobd.api.base.stamp import stamp
from jobd.api.history.callers import own_job
from jobd.api.history.past_jobs import view_of
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery, TaskIndex
from jobd.api.view_builders.jobs import job_with_task, node_of_attempt, progress_of
from jobd.api.view_builders.metrics import metric_views
from jobd.api.views.job_views import JobView
from jobd.api.views.metric_views import JobMetrics, JobProgress, MetricPoint, MetricSeries

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_Job = TypeVar("_Job", bound=JobView)
_LIST_WAIT_S: Final = 0.5  # a slow node must not hold up a list

ROUTES: Final = Routes()


class MetricsQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`task` is the member of a fan-out. With `curve`, only the metric of that name has points."""

    task: TaskIndex = 0
    curve: str | None = None


class _Attempt(NamedTuple):
    """`recorded` are the metrics in the job's record, if this is its last attempt."""

    job_id: str
    n: int
    node: str | None
    recorded: tuple[Metric, ...]
    is_anew: bool


async def _attempts(gateway: Gateway, job_id: str, task: int) -> list[_Attempt]:
    """Return the last attempts of a task and of the jobs that it resumes, oldest first."""
    attempts: list[_Attempt] = []
    most = limits.METRIC_ATTEMPTS + 1  # the extra attempt shows that the limit is exceeded
    for depth in range(most):
        try:
            view = await view_of(gateway, job_id)
            job = job_with_task(view, job_id, task)
        except NotFound:
            if not depth:
                raise
            break  # the earlier job has been deleted
        if record := progress_of(view, job_id, task):
            for n in range(record.n, 0, -1)[: most - len(attempts)]:
                node = node_of_attempt(view, job_id, task, n)
                recorded = record.metrics if n == record.n else ()
                attempts.append(_Attempt(job_id, n, node, recorded, job.has_started_over(task, n)))
        if not (job.resumes and job.retry_of):
            break
        job_id = job.retry_of
    return attempts[::-1]


@ROUTES.add(
    "GET",
    "/jobs/{id}/metrics",
    "read",
    "Get a job's progress and metrics",
    returns=JobMetrics,
    subject=own_job,
)
async def get_job_metrics(call: Call[MetricsQuery, None]) -> Reply:
    """Return the progress and the numbers that a job has printed, across its attempts."""
    known = await _attempts(call.gateway, call.path("id"), call.query.task)
    attempts, unreachable = known[-limits.METRIC_ATTEMPTS :], []

    async def read(attempt: _Attempt) -> AttemptMetrics:
        key = keys.attempt(attempt.job_id, call.query.task, attempt.n)
        try:
            return await call.gateway.reads.metrics(
                ReadMetrics(key, with_curves=True), attempt.node
            )
        except NodeUnreachable:
            unreachable.append(attempt.n)
            return AttemptMetrics()

    found = await asyncio.gather(*map(read, attempts))
    logs = list(zip(attempts, found, strict=True))
    metrics: tuple[Metric, ...] = ()
    for attempt, each in logs:  # a record may know a later value than the logs that are readable
        metrics = continued((*metrics, *attempt.recorded), each.metrics, is_anew=attempt.is_anew)
    series = []
    for name, figures in metric_views(metrics).items():
        points = [
            MetricPoint(
                stamp(p.time_ms), attempt.n, p.step, p.value, attempt.job_id, p.number, p.epoch
            )
            for attempt, each in logs
            if call.query.curve in (None, name)
            for p in each.curves.get(name, ())
        ]
        series.append(MetricSeries(**asdict(figures), name=name, points=points))
        await asyncio.sleep(0)  # many long curves would hold the loop
    names = {each.name for each in series}
    is_cut = len(known) > len(attempts) or any(
        each.is_truncated or each.curves.keys() - names for each in found
    )
    progress = next(filter(None, map(_progress, reversed(found))), None)
    return Reply(JobMetrics(progress, series, is_cut, sorted(unreachable)))


async def latest_findings(
    gateway: Gateway, view: View, job_id: str, task: int
) -> tuple[AttemptMetrics, bool]:
    """Return a task's findings, and whether a slow node left out those of its running attempt."""
    record = progress_of(view, job_id, task)
    stored = AttemptMetrics(metrics=record.metrics if record else ())
    if record is not None and record.state == "running":
        asked = ReadMetrics(keys.attempt(job_id, task, record.n), with_curves=False)
        node = node_of_attempt(view, job_id, task, record.n)
        is_anew = job_with_task(view, job_id, task).has_started_over(task, record.n)
        with suppress(JobdError, TimeoutError):
            async with asyncio.timeout(_LIST_WAIT_S):
                found = await gateway.reads.metrics(asked, node)
            metrics = continued(record.metrics, found.metrics, is_anew=is_anew)
            return replace(found, metrics=metrics), False
        return stored, True
    return stored, False


async def resumed_metrics(gateway: Gateway, view: View, job_id: str, task: int) -> list[Metric]:
    """Return a task's metrics in the jobs that its job resumes, since it last started over."""
    job, attempts = job_with_task(view, job_id, task), []
    if job.resumes and job.retry_of and not (job.started_over and job.started_over.task == task):
        with suppress(NotFound):  # the earlier job has been deleted
            attempts = await _attempts(gateway, job.retry_of, task)
    start = max((at for at, attempt in enumerate(attempts) if attempt.is_anew), default=0)
    return [metric for attempt in attempts[start:] for metric in attempt.recorded]


async def with_progress(gateway: Gateway, jobs: Sequence[_Job]) -> list[_Job]:
    """Add their progress and their latest metrics to the running jobs."""

    async def read(job: _Job) -> _Job:
        found, _ = await latest_findings(gateway, gateway.view, job.id, 0)
        return replace(job, progress=_progress(found), metrics=metric_views(found.metrics))

    running = [job for job in jobs if job.state == "running"]
    singles = await asyncio.gather(*(read(job) for job in running if job.tasks == 1))
    changed = {job.id: job for job in singles}
    for job in (job for job in running if job.tasks > 1):
        tasks = gateway.view.scan(keys.tasks_of(job.id))
        if done := sum(task.record.state in TERMINAL for _, task in tasks):
            changed[job.id] = replace(job, progress=JobProgress(done, job.tasks, None, "tasks"))
        await asyncio.sleep(0)  # many large fan-outs would hold the loop
    return [changed.get(job.id, job) for job in jobs]


def _progress(found: AttemptMetrics) -> JobProgress | None:
    return JobProgress(**asdict(found.progress)) if found.progress else None
