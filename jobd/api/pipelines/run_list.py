"""Filter, sort and paginate the runs of the store and of the history."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final

from actors.core.history.history_port import ListRuns
from actors.core.history.list_order import NEWEST_FIRST, Order, Sort
from actors.core.store.view import Entry
from actors.model.ids import short_id
from actors.model.run import Run, RunState
from jobd.api.history.merged_pages import Merged
from jobd.api.history.past_runs import merged_runs
from jobd.api.routing.cursor import read_cursor
from jobd.api.routing.query import ListQuery, Since, period_of
from jobd.api.views.run_views import RunView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


SCAN_CHUNK: Final = 200  # records looked at in one turn of the loop


class RunList(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`parent_run` selects the reruns of a run, and `of_run` the runs that are its steps.

    `since` and `until` bound when a run was created: a moment (RFC 3339) or how long ago (`10m`).
    A `sort` that starts with `-` is descending, and its `name` is that of the pipeline.
    `short_id` is the last six characters of an id.
    """

    state: list[RunState] = []
    pipeline: str | None = None
    parent_run: str | None = None
    of_run: str | None = None
    id_prefix: str | None = None
    short_id: str | None = None
    since: Since | None = None
    until: Since | None = None
    sort: Sort = NEWEST_FIRST


async def page_of_runs(gateway: Gateway, query: RunList, now_ms: int) -> Merged[RunView]:
    """Return a page of runs. Raises InvalidInput, Unavailable."""
    start = read_cursor(query)
    since_ms, until_ms = period_of(query.since, query.until, now_ms)
    asked = ListRuns(
        limit=query.limit,
        states=tuple(query.state),
        pipeline=query.pipeline or "",
        parent_run=query.parent_run or "",
        of_run=query.of_run or "",
        prefix=query.id_prefix or "",
        short_id=query.short_id or "",
        since_ms=since_ms,
        until_ms=until_ms,
        order=Order(query.sort),
    )
    return await merged_runs(gateway, partial(_matching, gateway, query, asked), asked, start)


async def _matching(
    gateway: Gateway, query: RunList, asked: ListRuns, before: str
) -> AsyncGenerator[tuple[str, Entry[Run]], None]:
    """Yield the store's runs below an id that pass the filters, the newest first."""
    while True:
        chunk = list(islice(gateway.pipelines.newest_runs(before), SCAN_CHUNK))
        for before, entry in chunk:
            if _is_wanted(query, asked, before, entry.record):
                yield before, entry
        if len(chunk) < SCAN_CHUNK:
            return
        await asyncio.sleep(0)


def _is_wanted(query: RunList, asked: ListRuns, run_id: str, run: Run) -> bool:
    return (
        (not query.state or run.state in query.state)
        and query.pipeline in (None, run.pipeline)
        and query.parent_run in (None, run.parent_run)
        and query.of_run in (None, run.of_run)
        and run_id.startswith(asked.prefix)
        and asked.short_id in ("", short_id(run_id))
        and run.created_ms >= asked.since_ms
        and (not asked.until_ms or run.created_ms < asked.until_ms)
    )
