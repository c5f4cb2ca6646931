"""Handlers for /pools: the Ray and Kubernetes clusters in which jobs can run."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, TypeVar

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.job.display.sentence import handed_to
from actors.core.scheduling.pool_report import PoolReport
from actors.core.store.view import View
from actors.errors import JobdError, NotFound
from actors.model import keys
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery
from jobd.api.views.job_views import JobView
from jobd.api.views.pool_views import (
    PoolDetail,
    PoolLargest,
    PoolPage,
    PoolProblem,
    PoolView,
    PoolWait,
)

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_Job = TypeVar("_Job", bound=JobView)
_NO_WORD: Final = "the pool has not started it yet"

ROUTES: Final = Routes()


class PoolQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `job`, only that job's attempts are listed."""

    job: str = ""


@ROUTES.add("GET", "/pools", "read", "List pools", returns=PoolPage)
async def list_pools(call: Call[ReadQuery, None]) -> Reply:
    """List the pools that any node has in its configuration."""
    view = call.gateway.view
    return Reply(PoolPage([PoolView(**_fields(view, e)) for e in call.gateway.pools()], None))


@ROUTES.add("GET", "/pools/{name}", "read", "Get a pool", returns=PoolDetail)
async def get_pool(call: Call[PoolQuery, None]) -> Reply:
    """Return a pool, and the attempts that are waiting in it."""
    gateway, name = call.gateway, call.path("name")
    report = next((each for each in gateway.pools() if each.name == name), None)
    if report is None:
        raise NotFound(f"there is no pool {name!r}", remedy="`jobctl pool list` lists the pools.")
    waits = await _waits(gateway, report, call.query.job)
    return Reply(PoolDetail(**_fields(gateway.view, report), waits=waits or []))


async def waits_in(gateway: Gateway, pool: str, job_id: str = "") -> list[PoolWait]:
    """Return the attempts that wait in a pool: those of one job, or of all."""
    report = next((each for each in gateway.pools() if each.name == pool), None)
    return (report and await _waits(gateway, report, job_id)) or []


async def waits_in_all_pools(gateway: Gateway) -> list[PoolWait]:
    """Return the attempts that wait in any pool."""
    waits: list[PoolWait] = []
    for report in gateway.pools():
        if report.room is not None and report.room.waiting:
            waits += await _waits(gateway, report, "") or []
    return waits


async def jobs_waiting_in_pools(gateway: Gateway) -> dict[str, str]:
    """Return the jobs whose attempts all wait in a pool, each with the pool's reason."""
    waits = await waits_in_all_pools(gateway)
    counts, view = Counter(wait.job for wait in waits), gateway.view
    return {e.job: e.message for e in waits if counts[e.job] >= view.count(keys.attempts_of(e.job))}


async def with_pool_waits(gateway: Gateway, jobs: Sequence[_Job]) -> list[_Job]:
    """Return the jobs with `pool_wait` filled in, and with the holder's word in their sentence."""
    asked = [job for job in jobs if job.pool and job.state == "running"]
    if not asked:
        return list(jobs)
    told: dict[str, _Job] = {}
    for report in gateway.pools():
        in_pool = [job for job in asked if job.pool == report.name]
        if not in_pool:
            continue
        waits = await _waits(gateway, report, in_pool[0].id if len(in_pool) == 1 else "")
        if waits is not None:
            is_complete = len(waits) < limits.LIST_ITEMS and not report.problem
            told |= {job.id: _in_pool(gateway.view, job, waits, is_complete) for job in in_pool}
    return [told.get(job.id, job) for job in jobs]


def _in_pool(view: View, job: _Job, waits: list[PoolWait], is_complete: bool) -> _Job:
    own = [
        e.message for e in waits if e.job == job.id and (job.tasks > 1 or e.attempt == job.attempt)
    ]
    if own and job.tasks == 1:
        is_stopping = job.cancel_requested or job.held
        sentence = job.sentence if is_stopping else f"waiting in pool {job.pool}: {own[0]}"
        return replace(job, pool_wait=own[0], sentence=sentence)
    has_started = is_complete and view.count(keys.attempts_of(job.id)) > len(own)
    if not has_started:
        return job
    if job.sentence == handed_to(job.pool or ""):
        job = replace(job, sentence=f"running in pool {job.pool}")
    return replace(job, awaits_start=False)


async def _waits(gateway: Gateway, report: PoolReport, job_id: str) -> list[PoolWait] | None:
    if report.room is None:
        return None
    if report.holder != gateway.node().id:
        # A holder that lags could take this node for the holder, and ask back.
        query = (("job", job_id), ("min_revision", str(gateway.view.revision)))
        try:
            body = await gateway.ask_node(report.holder, "get_pool", {"name": report.name}, query)
        except JobdError:  # the report says so once the holder's heartbeats are missing too
            return None
        return msgspec.json.decode(body, type=PoolDetail).waits
    waits = (
        PoolWait(*keys.attempt_parts(attempt), text or _NO_WORD)
        for attempt, text in gateway.pool_waits(report.name)
    )
    return list(islice((each for each in waits if job_id in ("", each.job)), limits.LIST_ITEMS))


def _fields(view: View, report: PoolReport) -> dict[str, Any]:
    fields: dict[str, Any] = {
        "name": report.name,
        "holder": report.holder or None,
        "holder_name": name_of(view, report.holder) if report.holder else "",
        "queued": report.queued,
        "unfit": report.unfit,
        "problem": PoolProblem(report.problem, report.detail) if report.problem else None,
    }
    if (room := report.room) is None:
        return fields
    most = room.largest
    return fields | {
        "kind": room.kind,
        "version": room.version,
        "slots": room.slots,
        "ahead": room.ahead,
        "running": room.used - room.waiting,
        "waiting": room.waiting,
        "largest": PoolLargest(
            most.cpu_milli / 1000 or None, most.memory_bytes or None, room.largest_gpus
        ),
    }
