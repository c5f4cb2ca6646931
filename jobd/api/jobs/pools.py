"""Handlers for /pools: the Ray and Kubernetes clusters in which jobs can run."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, TypeVar

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.scheduling.pool_report import PoolReport
from actors.core.store.view import View
from actors.errors import JobdError, NotFound
from actors.model import keys
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.query import Page, ReadQuery
from jobd.api.routing.route import Route
from jobd.api.views.job_views import JobView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_Job = TypeVar("_Job", bound=JobView)
_NO_WORD: Final = "the pool has not started it yet"


class PoolLargest(msgspec.Struct, frozen=True):
    """The most that one attempt may ask of a pool. Null means that there is no limit."""

    cpu: float | None = None
    memory_bytes: int | None = None
    gpu: int | None = None


class PoolProblem(msgspec.Struct, frozen=True):
    """Why a pool takes no new attempts. The message has the cause and the remedy.

    `code` is `connecting`, `secret`, `unreachable`, `credential`, `fenced`, `unusable` or
    `no_holder`. Later releases may add codes.
    """

    code: str
    message: str


class PoolView(msgspec.Struct, frozen=True, kw_only=True):
    """A pool, as its `holder` last reported it. Without a report, `kind` is null.

    `running` and `waiting` attempts have been handed over, and use the pool's `slots`. At most
    `ahead` attempts wait in the pool. `queued` attempts are still in JobD's queue, and `unfit` of
    those can never run in the pool. `version` is that of Ray or Kubernetes.
    """

    name: str
    kind: str | None = None
    version: str = ""
    holder: str | None
    holder_name: str
    slots: int = 0
    ahead: int = 0
    running: int = 0
    waiting: int = 0
    queued: int
    unfit: int
    largest: PoolLargest = PoolLargest()
    problem: PoolProblem | None


class PoolWait(msgspec.Struct, frozen=True):
    """An attempt that has been handed over to a pool, and what it is waiting for there."""

    job: str
    task: int
    attempt: int
    message: str


class PoolDetail(PoolView, frozen=True, kw_only=True):
    """A pool with up to 500 of its waiting attempts, if its holder responds."""

    waits: list[PoolWait]


class PoolPage(Page[PoolView], frozen=True):
    """The pools of the cluster, sorted by name."""


class PoolQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """With `job`, only that job's attempts are listed."""

    job: str = ""


async def list_pools(call: Call[ReadQuery, None]) -> Reply:
    """List the pools that any node has in its configuration."""
    view = call.gateway.view
    return Reply(PoolPage([PoolView(**_fields(view, e)) for e in call.gateway.pools()], None))


async def get_pool(call: Call[PoolQuery, None]) -> Reply:
    """Return a pool, and the attempts that are waiting in it."""
    gateway, name = call.gateway, call.path("name")
    report = next((each for each in gateway.pools() if each.name == name), None)
    if report is None:
        raise NotFound(f"there is no pool {name!r}", remedy="`jobctl pool list` lists the pools.")
    waits = await _waits(gateway, report, call.query.job)
    return Reply(PoolDetail(**_fields(gateway.view, report), waits=waits))


async def waits_in(gateway: Gateway, pool: str, job_id: str = "") -> list[PoolWait]:
    """Return the attempts that wait in a pool: those of one job, or of all."""
    report = next((each for each in gateway.pools() if each.name == pool), None)
    return [] if report is None else await _waits(gateway, report, job_id)


async def with_pool_waits(gateway: Gateway, jobs: Sequence[_Job]) -> list[_Job]:
    """Return the jobs with `pool_wait` filled in."""
    asked = [job for job in jobs if job.pool and job.state == "running" and job.tasks == 1]
    messages: dict[tuple[str, int], str] = {}
    for pool in {job.pool or "" for job in asked}:
        waits = await waits_in(gateway, pool, asked[0].id if len(asked) == 1 else "")
        messages |= {(wait.job, wait.attempt): wait.message for wait in waits}
    found = {job.id: messages.get((job.id, job.attempt)) for job in asked}
    return [replace(job, pool_wait=found[job.id]) if found.get(job.id) else job for job in jobs]


async def _waits(gateway: Gateway, report: PoolReport, job_id: str) -> list[PoolWait]:
    if report.room is None:
        return []
    if report.holder != gateway.node().id:
        # A holder that lags could take this node for the holder, and ask back.
        query = (("job", job_id), ("min_revision", str(gateway.view.revision)))
        try:
            body = await gateway.ask_node(report.holder, "get_pool", {"name": report.name}, query)
        except JobdError:  # the report says so once the holder's heartbeats are missing too
            return []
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


ROUTES: Final = (
    Route("GET", "/pools", "read", list_pools, "List pools", query=ReadQuery, returns=PoolPage),
    Route(
        "GET", "/pools/{name}", "read", get_pool, "Get a pool", query=PoolQuery, returns=PoolDetail
    ),
)
