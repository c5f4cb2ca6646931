"""Handlers that show the queue and steer the jobs in it."""

from __future__ import annotations

from functools import partial
from itertools import count, islice
from typing import TYPE_CHECKING, Annotated, Any, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.job import steering
from actors.core.job.work import is_queued
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms, duration_text
from actors.core.store.view import View
from actors.errors import InvalidInput
from actors.model.job import Standing
from jobd.api.gateway.jobs import Steering
from jobd.api.history.past_jobs import check_present
from jobd.api.jobs.job_details import explanation_of
from jobd.api.jobs.job_metrics import with_progress
from jobd.api.jobs.live_sentences import with_live_sentences
from jobd.api.jobs.new_place import placed_anew
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, PageSize, ReadQuery
from jobd.api.view_builders.jobs import detail_of, find_job, job_view
from jobd.api.views.job_views import JobDetail, QueuedJob, QueueView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_EXPLAINED: Final = 5  # an explanation looks at every node and every attempt
_NO_OBSTACLES: Final = frozenset(("cache_miss", "interrupted", "tasks", "unsaved"))

ROUTES: Final = Routes()


class QueueQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """How many jobs to list."""

    limit: PageSize = 50


class UpdateBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The values to change. `timeout` is a duration such as `20h`.

    A `node` or a `pool` replaces the job's whole placement.
    """

    priority: Annotated[int, Meta(ge=0, le=100)] | None = None
    timeout: Annotated[str, Meta(extra_json_schema={"pattern": DURATION_PATTERN})] | None = None
    node: Annotated[str, Meta(min_length=1, max_length=128)] | None = None
    pool: Annotated[str, Meta(min_length=1, max_length=128)] | None = None


@ROUTES.add("GET", "/queue", "read", "List unfinished jobs in starting order", returns=QueueView)
async def get_queue(call: Call[QueueQuery, None]) -> Reply:
    """List the running jobs, the queued jobs in starting order, and the other unfinished jobs.

    A job can start before its turn if the jobs ahead of it don't fit the free capacity.
    """
    state, positions, items = call.gateway.view, count(1), []
    listing = call.gateway.list_queue(call.query.limit)
    waiting = (
        each for each, standing in listing.jobs.items() if _awaits_turn(state, each, standing)
    )
    obstacles = {each: _obstacle(call.gateway, each) for each in islice(waiting, _EXPLAINED)}
    for job_id, standing in listing.jobs.items():
        job = msgspec.structs.asdict(job_view(state, job_id, find_job(state, job_id)))
        position = next(positions) if standing == "queued" else None
        obstacle = obstacles.get(job_id)
        items.append(QueuedJob(**job, standing=standing, position=position, obstacle=obstacle))
    items = await with_live_sentences(call.gateway, items)
    return Reply(QueueView(await with_progress(call.gateway, items), listing.total))


def _awaits_turn(view: View, job_id: str, standing: Standing) -> bool:
    if standing == "waiting":
        return is_queued(find_job(view, job_id).record)
    return standing == "queued"


def _obstacle(gateway: Gateway, job_id: str) -> str | None:
    """Return a job's obstacles. Its position shows the queue, unless nothing else is in its way."""
    found = explanation_of(gateway, job_id)["reasons"]
    reasons = [each for each in found if each["code"] not in _NO_OBSTACLES]
    others = [each for each in reasons if each["code"] != "queue"]
    return "; ".join(each["message"] for each in others or reasons) or None


@ROUTES.add(
    "POST",
    "/jobs/{id}/next",
    "run",
    "Move a job to the front of the queue",
    returns=JobDetail,
    etag=True,
    conditional=True,
    errors=("conflict",),
)
async def start_job_next(call: Call[ChangeQuery, None]) -> Reply:
    """Move a waiting job to the front of the queue. No running job is interrupted."""
    return await _steer(call, steering.move_to_front)


@ROUTES.add(
    "POST",
    "/jobs/{id}/hold",
    "run",
    "Put a job on hold",
    returns=JobDetail,
    etag=True,
    conditional=True,
    errors=("conflict",),
)
async def hold_job(call: Call[ChangeQuery, None]) -> Reply:
    """Keep a job from running. A running job needs a checkpoint, and is interrupted."""
    return await _steer(call, steering.hold)


@ROUTES.add(
    "POST",
    "/jobs/{id}/release",
    "run",
    "Release a held job",
    returns=JobDetail,
    etag=True,
    conditional=True,
    errors=("conflict",),
)
async def release_job(call: Call[ChangeQuery, None]) -> Reply:
    """Return a held job to its place in the queue."""
    return await _steer(call, steering.release)


@ROUTES.add(
    "POST",
    "/jobs/{id}/update",
    "run",
    "Change a job's priority, timeout or place",
    returns=JobDetail,
    etag=True,
    conditional=True,
    errors=("conflict",),
)
async def update_job(call: Call[ChangeQuery, UpdateBody]) -> Reply:
    """Change the priority, the timeout or the place of an unfinished job.

    The timeout also applies to a running attempt, and counts from the start of that attempt.
    To move a running job or a fan-out, hold it first.
    """
    text, timeout_ms = call.body.timeout, None
    if text is not None:
        timeout_ms = duration_ms(text)
        if not timeout_ms or timeout_ms > limits.DURATION_MS:
            raise InvalidInput(
                f"{text[:60]!r} is not a valid timeout",
                remedy=f"give a duration such as 20h, up to {duration_text(limits.DURATION_MS)}",
            )
    node, pool = call.body.node, call.body.pool
    placed = partial(placed_anew, call.gateway, node, pool) if node or pool else None
    change = partial(
        steering.update, priority=call.body.priority, timeout_ms=timeout_ms, placed=placed
    )
    return await _steer(call, change)


async def _steer(call: Call[ChangeQuery, Any], change: Steering) -> Reply:
    job_id, gateway = call.path("id"), call.gateway
    await check_present(gateway, job_id)
    revision = await gateway.jobs.steer(job_id, change, call.if_match)
    detail = detail_of(gateway.view, job_id, find_job(gateway.view, job_id))
    return Reply(detail, etag=detail.revision, revision=revision)
