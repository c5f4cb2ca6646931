"""Look up jobs and events that exist only in the history, and list them after the store's."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from typing import TYPE_CHECKING

from actors.core.history.history import EndedJob
from actors.core.history.history_port import ListJobs
from actors.core.history.list_order import Rank
from actors.core.history.past_job import PastJob
from actors.core.storage.ports import EventPage
from actors.core.store.view import Entry, View
from actors.errors import Conflict, NotFound, Unavailable
from actors.model import keys
from actors.model.ids import is_id
from actors.model.job import TERMINAL, Job
from jobd.api.history.past_pages import add_past
from jobd.api.history.sorted_pages import sorted_page
from jobd.api.views.job_views import JobView, job_view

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
    raise NotFound(f"there is no job {job_id!r}", remedy="`jobctl job list` lists the jobs.")


async def check_present(gateway: Gateway, job_id: str) -> None:
    """Reject a change to a job that is only in the history. Raises NotFound, Conflict."""
    if await view_of(gateway, job_id) is not gateway.view:
        raise Conflict(
            f"job {job_id} has moved to the history", remedy="Submit its spec as a new job."
        )


async def add_past_jobs(
    gateway: Gateway,
    items: list[JobView],
    limit: int,
    place: str,
    ask: Callable[[str, int], ListJobs],
) -> str | None:
    """Fill a page with jobs from the history. Return where to continue, or None at the end.

    `ask(before, limit)` builds the request to the history.
    """

    async def page_of(before: str, left: int) -> tuple[list[tuple[str, JobView | None]], bool]:
        page = await gateway.past.list(ask(before, left))
        return [(ended.id, _shown(gateway, ended)) for ended in page.jobs], page.more

    return await add_past(items, limit, place, page_of)


async def sorted_jobs(
    gateway: Gateway, present: AsyncIterator[tuple[str, Entry[Job]]], asked: ListJobs
) -> tuple[list[JobView], str | None]:
    """Return a page of the store's and the history's jobs, and the place where it ends."""

    def rank(job_id: str, job: Job) -> Rank:
        has_run = job.state in TERMINAL and job.started_ms
        return asked.order.rank(
            job_id, job.name, job.since_ms - job.started_ms if has_run else None
        )

    async def in_history() -> tuple[list[tuple[Rank, JobView | None]], bool]:
        if asked.states and TERMINAL.isdisjoint(asked.states):
            return [], False
        page = await gateway.past.list(asked)
        return [(rank(each.id, each.job), _shown(gateway, each)) for each in page.jobs], page.more

    def from_store(job_id: str) -> JobView | None:
        entry = gateway.view.get(keys.job(job_id))
        return None if entry is None else job_view(gateway.view, job_id, entry)

    in_store = (rank(job_id, entry.noun) async for job_id, entry in present)
    return await sorted_page(asked.order, asked.limit, in_store, in_history, from_store)


def _shown(gateway: Gateway, ended: EndedJob) -> JobView | None:
    if gateway.view.get(keys.job(ended.id)) is not None:
        return None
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
        past = await gateway.past.events(after, limit, types, subject)
    except Unavailable:
        return page
    if not past.events:
        return page
    gap = past.oldest > after[0] + 1
    if past.more or len(past.events) >= limit:
        return EventPage(past.events, gap, more=True)
    last = past.events[-1]
    rest = await gateway.reads.events(
        (last.revision, last.k), limit - len(past.events), types, subject
    )
    return rest._replace(events=(*past.events, *rest.events), gap=gap or rest.gap)
