"""The handler for /jobs/{id}/usage."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final, get_args

from msgspec.structs import replace

from actors import limits
from actors.core.gpu.meter import Metered
from actors.core.metrics.summary import ReadMetrics
from actors.core.metrics.usage import UsageHistory
from actors.core.supervisor.attempt_mark import mark_of
from actors.errors import JobdError
from actors.model import keys
from actors.model.gpu import GpuUse
from actors.model.metric import Resource
from jobd.api.history.past_jobs import view_of
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery, TaskIndex
from jobd.api.view_builders.jobs import image_view, job_with_task, last_attempt_of
from jobd.api.views.job_views import Usage, UsageSeries

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

ROUTES: Final = Routes()


class UsageQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`task` is the member of a fan-out."""

    task: TaskIndex = 0


@ROUTES.add(
    "GET", "/jobs/{id}/usage", "read", "Get a job's use of CPU, memory and GPUs", returns=Usage
)
async def get_usage(call: Call[UsageQuery, None]) -> Reply:
    """Measure a running job's CPU time, memory and use of GPUs, on whichever node runs it.

    For a finished job, the series and the peak of its GPU memory are kept with its log.
    """
    gateway, job_id, task = call.gateway, call.path("id"), call.query.task
    view = await view_of(gateway, job_id)
    job_with_task(view, job_id, task)
    last = last_attempt_of(view, job_id, task)
    if last is None:
        return Reply(Usage(0))
    is_running = last.outcome == "running"
    attempt = keys.attempt(job_id, task, last.attempt)
    if last.node == gateway.node().id:
        used = await asyncio.to_thread(gateway.usage_of, attempt) if is_running else None
        history = await _history(gateway, attempt, last.node)
        gpus = gateway.gpu_meter().uses_of(mark_of(attempt))
        image = image_view(gateway.image_of(attempt)) if is_running else last.image
        return Reply(replace(_usage(last.attempt, history, used, gpus), image=image))
    # A node that lags could take the attempt for this one's, and ask back.
    query = (("task", str(task)), ("min_revision", str(last.fence or view.revision)))
    try:
        async with asyncio.timeout(None if is_running else limits.GPU_USE_WAIT_S):
            return Reply(await gateway.ask_node(last.node, "get_usage", {"id": job_id}, query))
    except (JobdError, TimeoutError):  # it is away
        return Reply(_usage(last.attempt, await _history(gateway, attempt, last.node), None, []))


async def _history(gateway: Gateway, attempt: str, node: str) -> UsageHistory:
    asked = ReadMetrics(attempt, with_curves=False, with_usage=True)
    try:
        async with asyncio.timeout(limits.GPU_USE_WAIT_S):
            return (await gateway.reads.metrics(asked, node)).usage or UsageHistory()
    except (JobdError, TimeoutError):
        return UsageHistory()


def _usage(
    n: int, history: UsageHistory, used: tuple[int, int] | None, gpus: list[Metered]
) -> Usage:
    cpu_ms, memory_bytes = used or (None, None)
    uses = [GpuUse(**use._asdict()) for use in history.with_peaks(gpus)]
    series = [
        UsageSeries(
            resource,
            gpu or None,
            [point.time_ms / 1000 for point in points],
            [float(point.value) for point in points],
        )
        for resource in get_args(Resource)
        for gpu, points in history.curves.get(resource, {}).items()
    ]
    return Usage(n, cpu_ms, memory_bytes, uses, series)
