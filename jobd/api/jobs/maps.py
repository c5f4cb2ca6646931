"""The maps of Python functions: the handler for /maps, and lists with one job for each map.

A map has no record, so both read the jobs that carry its label, in the store and in the history.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncGenerator, AsyncIterator, Iterable, Sequence
from typing import TYPE_CHECKING, Final, TypeVar

from actors import limits
from actors.core.history.history import EndedJob
from actors.core.history.history_port import BriefJob, FindFirstJobs, ListJobs, ListMapJobs
from actors.core.python.map_progress import MAP, map_of, progress_of
from actors.core.store.view import Entry
from actors.errors import NotFound, Unavailable
from actors.model.ids import is_id
from actors.model.job import TERMINAL, Job
from jobd.api.base.reading import beside_loop
from jobd.api.base.stamp import stamp
from jobd.api.jobs.job_filter import SCAN_CHUNK, JobList, matching_jobs, with_label
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery
from jobd.api.views.summary_views import FailedItemView, MapView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_T = TypeVar("_T")
_ON_LOOP_JOBS: Final = 500

ROUTES: Final = Routes()


@ROUTES.add("GET", "/maps/{id}", "read", "Get a map", returns=MapView)
async def get_map(call: Call[ReadQuery, None]) -> Reply:
    """Return the progress and the failed items of a Python function's `map`.

    The id is the value of the label `map` on its jobs.
    """
    return Reply(await find_map(call.gateway, call.path("id"), call.clock()))


async def find_map(gateway: Gateway, map_id: str, now_ms: int) -> MapView:
    """Return a map's view. Raises NotFound, Unavailable."""
    jobs = await _jobs_of(gateway, map_id, now_ms) if is_id(map_id) else []
    if not jobs:
        raise NotFound(
            f"there is no map {map_id!r}",
            remedy="`jobctl job list --label map` lists the jobs of all maps.",
        )
    if len(jobs) <= _ON_LOOP_JOBS:
        return _map_view(map_id, jobs)
    return await beside_loop(lambda: _map_view(map_id, jobs))


async def _jobs_of(gateway: Gateway, map_id: str, now_ms: int) -> list[BriefJob]:
    """Return a map's jobs, or at least one more of its first jobs than a view counts."""
    # The store comes first, so that a job which moves to the history meanwhile is found there.
    labeled = with_label(JobList(), MAP, [map_id])
    jobs = {
        job_id: _brief(job_id, entry.record)
        async for job_id, entry in matching_jobs(gateway, labeled, now_ms)
        if map_of(entry.record) == map_id
    }
    after, count = "", 0
    while count <= limits.MAP_VIEW_JOBS:
        page = await gateway.past.list_map(ListMapJobs(map_id, after))
        jobs |= {job.id: job for job in page.jobs}
        if not page.more:
            break
        after, count = page.jobs[-1].id, count + len(page.jobs)
    return list(jobs.values())


def _brief(job_id: str, job: Job) -> BriefJob:
    return BriefJob(
        job_id, job.name, job.state, job.detail, job.labels, job.submitted_ms, job.since_ms
    )


def _map_view(map_id: str, found: list[BriefJob]) -> MapView:
    jobs = sorted(found, key=lambda job: job.id)[: limits.MAP_VIEW_JOBS]
    progress = progress_of(jobs)
    is_idle = all(job.state in TERMINAL for job in found)
    return MapView(
        id=map_id,
        name=jobs[0].name,
        jobs=dict(Counter(job.state for job in jobs)),
        total=progress.total,
        succeeded=progress.succeeded,
        failed=progress.failed,
        failed_items=[FailedItemView(*item) for item in progress.failed_items],
        submitted_at=stamp(jobs[0].submitted_ms),
        finished_at=stamp(max(job.since_ms for job in found)) if is_idle else None,
        partial=len(jobs) < len(found),
    )


class Folding:
    """Narrows a list to the first matching job of each map, and looks only at the maps it meets.

    That job doesn't depend on the order or the page, and stays the same while the map grows.
    """

    def __init__(self, gateway: Gateway, query: JobList, now_ms: int, asked: ListJobs) -> None:
        self._gateway = gateway
        self._query = query
        self._now_ms = now_ms
        self._asked = asked
        self._asks_history = True

    async def present(self, before: str) -> AsyncGenerator[tuple[str, Entry[Job]], None]:
        """Yield the list's jobs in the store below an id, the newest first."""
        matching = matching_jobs(self._gateway, self._query, self._now_ms, before)
        async for batch in _growing_batches(matching):
            maps = _maps_of((job_id, entry.record) for job_id, entry in batch)
            later = await self._later_in_store(maps)
            later |= await self._later_in_history({i: m for i, m in maps.items() if i not in later})
            for job_id, entry in batch:
                if job_id not in later:
                    yield job_id, entry

    async def hidden(self, jobs: Sequence[EndedJob]) -> set[str]:
        """Return those of the history's first jobs whose map has an earlier job in the store."""
        return await self._later_in_store(_maps_of((each.id, each.job) for each in jobs))

    async def _later_in_store(self, maps: dict[str, str]) -> set[str]:
        if not maps:
            return set()
        query = with_label(self._query, MAP, set(maps.values()))
        jobs = matching_jobs(self._gateway, query, self._now_ms)
        return _later(maps, {map_of(entry.record): job_id async for job_id, entry in jobs})

    async def _later_in_history(self, maps: dict[str, str]) -> set[str]:
        if maps and self._asks_history:
            try:
                wanted = FindFirstJobs(self._asked, tuple(maps.values()))
                return _later(
                    maps, await self._gateway.past.promptly(self._gateway.past.first_jobs(wanted))
                )
            except Unavailable:  # the list decides whether it can do without the history
                self._asks_history = False
        return set()


def _maps_of(jobs: Iterable[tuple[str, Job]]) -> dict[str, str]:
    """Return the map of each job that has one, by the job's id."""
    return {job_id: map_id for job_id, job in jobs if (map_id := map_of(job))}


def _later(maps: dict[str, str], firsts: dict[str, str]) -> set[str]:
    """Return the jobs that come after the first job of their map."""
    return {job_id for job_id, map_id in maps.items() if firsts.get(map_id, job_id) < job_id}


async def _growing_batches(items: AsyncIterator[_T]) -> AsyncGenerator[list[_T], None]:
    """Each batch has twice the size of the last, so that even a long list has few of them."""
    batch: list[_T] = []
    size = SCAN_CHUNK
    async for item in items:
        batch.append(item)
        if len(batch) == size:
            yield batch
            batch, size = [], size * 2
    yield batch
