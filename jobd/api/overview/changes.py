"""The handler for /changes: the single stream that keeps a page of the admin UI up to date.

It polls the change feed once a second, so a listener doesn't slow down commits, and its cost is
bounded however busy the node is.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final, TypeVar

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.scheduling.load import Load
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.keys import Key
from jobd.api.base.stamp import Stamp, stamp
from jobd.api.jobs.job_logs import Place, follow_task
from jobd.api.routing.call import Call, Item, Items, Stream
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import Number, TaskIndex
from jobd.api.routing.route import SSE
from jobd.api.streams.topic_tail import TailQuery, tail_topic
from jobd.api.view_builders.jobs import job_view
from jobd.api.view_builders.runs import run_view
from jobd.api.views.job_views import JobView
from jobd.api.views.run_views import RunView

TICK_S: Final = 1.0
_COMMITS: Final = 1_000  # the latest so many are looked at in one tick
_ROW_OF: Final = {"job": "job", "task": "job", "attempt": "job", "run": "run", "step": "run"}
_T = TypeVar("_T")
_Record = TypeVar("_Record")

ROUTES: Final = Routes()


class ChangesQuery(TailQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`log` is a job whose log is sent, too: of one task, from an attempt (0: the last) and seq.

    Without a `log`, `topic` is a topic whose tail is sent, with the parameters of a tail.
    """

    log: str | None = None
    task: TaskIndex = 0
    attempt: Number = 0
    from_: Number = msgspec.field(default=0, name="from")
    topic: str | None = None


class Removed(msgspec.Struct, frozen=True):
    """The ids of jobs and runs that were deleted or are now only in the history."""

    jobs: list[str]
    runs: list[str]


class Changes(msgspec.Struct, frozen=True, kw_only=True):
    """The changes since the previous item.

    `kinds` lists the kinds of all changed records, such as `schedule` or `node`. `overflow` is true
    if more jobs and runs changed than are listed.

    `stale_ms` is how long the node has had no contact with a majority of the voters. While it is
    not 0, the node does not learn of changes.
    """

    revision: int
    time: Stamp
    jobs: list[JobView]
    runs: list[RunView]
    removed: Removed
    kinds: list[str]
    overflow: bool
    load: Load
    stale_ms: int = 0


@ROUTES.add(
    "GET",
    "/changes",
    "read",
    "Follow changes",
    returns=Changes,
    produces=SSE,
    errors=("not_found",),
)
async def stream_changes(call: Call[ChangesQuery, None]) -> Stream:
    """Stream notifications of changes, so that a client knows what to reload.

    A `changes` item is sent immediately and then every second. Items from a followed log or topic
    are sent in between. Nothing is replayed, so reload your data after the first item.
    """
    query = call.query
    if query.log is not None:
        place = Place(query.task, query.attempt, query.from_)
        return Stream(
            _merged(_ticks(call), await follow_task(call.gateway, query.log, place, call.principal))
        )
    if query.topic is not None:
        tail = await tail_topic(replace(call, params={"topic": query.topic}))
        return Stream(_merged(_ticks(call), tail.items))
    return Stream(_ticks(call))


async def _ticks(call: Call[ChangesQuery, None]) -> Items:
    gateway, view = call.gateway, call.gateway.view
    revision = view.revision
    while True:
        changed, overflow = _changed_rows(view, revision)
        kinds, revision = sorted(gateway.kinds_after(revision)), view.revision
        jobs, removed_jobs = await _rows(view, changed, keys.JOBS, job_view)
        runs, removed_runs = await _rows(view, changed, keys.RUNS, run_view)
        changes = Changes(
            revision=revision,
            time=stamp(call.clock()),
            jobs=jobs,
            runs=runs,
            removed=Removed(removed_jobs, removed_runs),
            kinds=kinds,
            overflow=overflow,
            load=gateway.load(),
            stale_ms=gateway.cluster.stale_ms,
        )
        yield [Item("changes", changes)]
        await asyncio.sleep(TICK_S)


def _changed_rows(view: View, seen: int) -> tuple[list[str], bool]:
    """Return the keys of the jobs and runs that changed last, and whether there may be others."""
    after = max(seen, view.revision - _COMMITS)
    changes = view.changes(after, limits.FEED_TAKE)
    if changes is None:
        return [], True
    parts = (change.key.split("/") for change in reversed(changes))
    rows = list(dict.fromkeys(f"{_ROW_OF[p[0]]}/{p[1]}" for p in parts if p[0] in _ROW_OF))
    overflow = after > seen or len(changes) >= limits.FEED_TAKE or len(rows) > limits.CHANGED_ROWS
    return rows[: limits.CHANGED_ROWS], overflow


async def _rows(
    view: View,
    changed: list[str],
    prefix: Key[_Record],
    show: Callable[[View, str, Entry[_Record]], _T],
) -> tuple[list[_T], list[str]]:
    """Return the changed rows of one kind, and the ids of those that are gone."""
    rows, removed = [], []
    for key in (key for key in changed if keys.is_under(key, prefix)):
        entry = view.get(key)
        if entry is None:
            removed.append(keys.last(key))
        else:
            rows.append(show(view, keys.last(key), entry))
        if prefix == keys.RUNS:
            await asyncio.sleep(0)  # its row counts its steps, which may be thousands
    return rows, removed


async def _merged(*streams: Items) -> Items:
    """Yield the items of several streams as they come; a slow one does not delay the others."""
    pending = {stream: asyncio.ensure_future(anext(stream, None)) for stream in streams}
    try:
        while pending:
            await asyncio.wait(pending.values(), return_when=asyncio.FIRST_COMPLETED)
            for stream in [stream for stream, task in pending.items() if task.done()]:
                items = pending.pop(stream).result()
                if items:
                    yield items
                if items is not None:
                    pending[stream] = asyncio.ensure_future(anext(stream, None))
    finally:
        for task in pending.values():
            task.cancel()
        await asyncio.gather(*pending.values(), return_exceptions=True)
        for stream in streams:
            await stream.aclose()
