"""Look up jobs and events that exist only in the history, and merge them into lists."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import TYPE_CHECKING

from msgspec.structs import replace

from actors.core.disk.ports import EventPage
from actors.core.history.history import EndedJob
from actors.core.history.history_port import ListJobs
from actors.core.history.list_order import Order, Rank
from actors.core.history.past_job import PastJob
from actors.core.history.start_time import shown_start_ms
from actors.core.job.keeping import why_deleted
from actors.core.store.view import Entry, View
from actors.errors import Conflict, NotFound, Unavailable
from actors.model import keys
from actors.model.event import LAST_K
from actors.model.ids import is_id
from actors.model.job import TERMINAL, Job
from jobd.api.history.merged_pages import Merged, merged_page
from jobd.api.view_builders.jobs import job_view
from jobd.api.views.job_views import JobView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


async def view_of(gateway: Gateway, job_id: str) -> View:
    """Return a view that has a job: the applied state, or else the history. Raises NotFound."""
    if is_id(job_id):
        if gateway.view.get(keys.job(job_id)) is not None:
            return gateway.view
        past = await gateway.past.find(job_id)
        if past is not None:
            return past
    raise NotFound(
        f"there is no job with the id {job_id!r}", remedy="`jobctl job list` lists the jobs."
    )


async def check_present(gateway: Gateway, job_id: str) -> None:
    """Reject a change to a job that is only in the history. Raises NotFound, Conflict."""
    if await view_of(gateway, job_id) is not gateway.view:
        gone = why_deleted(gateway.view, job_id, "checkpoint")
        cause = f"job {job_id} has moved to the history"
        if gone:
            cause += f"; its checkpoint was {gone}"
        raise Conflict(
            cause,
            remedy="Submit its spec as a new job. `jobctl cluster retention` sets how long jobs "
            "can be run again.",
        )


async def merged_jobs(
    gateway: Gateway,
    present: Callable[[str], AsyncIterator[tuple[str, Entry[Job]]]],
    asked: ListJobs,
    start: str,
    hide: Callable[[Sequence[EndedJob]], Awaitable[set[str]]] | None = None,
) -> Merged[JobView]:
    """Return a page of the store's and the history's jobs.

    `present` yields the store's matching jobs below an id, newest first. `hide` returns those of
    the history's jobs that don't belong in the list. They leave their page shorter.
    """
    hidden: set[str] = set()

    async def in_history(order: Order) -> tuple[list[tuple[Rank, JobView | None]], bool]:
        if asked.states and TERMINAL.isdisjoint(asked.states):
            return [], False
        page = await gateway.past.list(replace(asked, order=order))
        hidden.update(await hide(page.jobs) if hide else ())
        return [
            (job_rank(order, e.id, e.job), None if e.id in hidden else _shown(gateway, e))
            for e in page.jobs
        ], page.more

    def from_store(job_id: str) -> JobView | None:
        if job_id in hidden:
            return None
        entry = gateway.view.get(keys.job(job_id))
        if entry is None or (asked.states and entry.record.state not in asked.states):
            return None  # it has changed since the scan
        return job_view(gateway.view, job_id, entry)

    return await merged_page(
        asked.order.sort,
        start,
        asked.limit,
        in_store=lambda before: (
            job_rank(asked.order, i, e.record) async for i, e in present(before)
        ),
        in_history=in_history,
        promptly=gateway.past.promptly,
        from_store=from_store,
        evicted_below=gateway.cluster.evicted_below,
    )


def job_rank(order: Order, job_id: str, job: Job) -> Rank:
    """Return a job's place in a list."""
    started_ms = shown_start_ms(job) if job.state in TERMINAL else 0
    return order.rank(job_id, job.name, job.since_ms - started_ms if started_ms else None)


def _shown(gateway: Gateway, ended: EndedJob) -> JobView | None:
    return None if gateway.view.get(keys.job(ended.id)) else past_job_view(ended)


def past_job_view(ended: EndedJob) -> JobView:
    """Return a job of the history as it is listed."""
    past: View = PastJob(ended)
    entry = past.get(keys.job(ended.id))
    assert entry is not None, "a past job has itself"
    return job_view(past, ended.id, entry)


async def events_of(
    gateway: Gateway,
    after: tuple[int, int],
    limit: int,
    types: tuple[str, ...] = (),
    subject: str | None = None,
) -> EventPage:
    """Return the events after a position, using the history for those that the log lacks."""
    page = await gateway.reads.events(after, limit, types, subject)
    if not page.gap:
        return page
    try:
        newest_dropped = await gateway.past.events((page.floor[0] - 1, LAST_K), 1, (), None)
        past = await gateway.past.events(after, limit, types, subject)
    except Unavailable:
        return page._replace(partial=True)
    gap, has_caught_up = past.oldest > after[0] + 1, bool(newest_dropped.events)
    if not past.events:
        return page._replace(gap=gap or not has_caught_up)
    if past.more or len(past.events) >= limit:
        return EventPage(past.events, gap, more=True)
    last = past.events[-1]
    rest = await gateway.reads.events(
        (last.revision, last.k), limit - len(past.events), types, subject
    )
    has_hole = rest.gap and not has_caught_up
    return rest._replace(events=(*past.events, *rest.events), gap=gap or has_hole, partial=has_hole)
