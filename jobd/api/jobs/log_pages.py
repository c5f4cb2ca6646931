"""The handler that sends all pages of a job's logs so far in one response."""

from __future__ import annotations

import asyncio
import re
from typing import Annotated, Final, Literal

import msgspec

from actors import limits
from actors.core.store.view import View
from actors.errors import InvalidInput, JobdError
from jobd.api.base.log_cursor import LogCursor
from jobd.api.base.problem import problem_of
from jobd.api.history.callers import own_job
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.job_logs import END_ID, LogQuery, page_of
from jobd.api.routing.call import Call, Item, Items, Reply, Stream
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import Number, ReadQuery, Since, TaskIndex, moment_or_ago
from jobd.api.routing.route import SSE
from jobd.api.view_builders.jobs import job_with_task
from jobd.api.views.log_views import LogPageView

_CURSOR: Final = re.compile(r"[0-9]{1,6}\.[0-9]{1,9}(\.[0-9]{1,15}){2}")

ROUTES: Final = Routes()


class PagesQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The parameters are those of a single page. Without `task`, they apply to each task."""

    task: TaskIndex | None = None
    attempt: Number | None = None
    tail: Annotated[int, msgspec.Meta(ge=1)] | None = None
    since: Since | None = None
    stream: Literal["stdout", "stderr", "jobd"] | None = None


@ROUTES.add(
    "GET",
    "/jobs/{id}/logs/pages",
    "read",
    "Read all pages of a job's logs",
    returns=LogPageView,
    produces=SSE,
    others=(204,),
    subject=own_job,
)
async def stream_log_pages(call: Call[PagesQuery, None]) -> Stream | Reply:
    """Send a `page` event for each page that is written so far, one task after another.

    With `tail`, a task's pages go backwards. The last event is `end`, or `problem` if a page can't
    be read. If you reconnect after `end`, the response is 204.
    """
    query = call.query
    if call.last_event_id == END_ID:
        return Reply(status=204)
    view = await view_of(call.gateway, call.path("id"))
    job = job_with_task(view, call.path("id"), query.task or 0)
    since_ms = moment_or_ago("since", query.since, call.clock())
    end_task = job.tasks if query.task is None else query.task + 1
    return Stream(_pages(call, view, _start(call), end_task, since_ms))


def _start(call: Call[PagesQuery, None]) -> LogCursor:
    """Return the cursor of the first page. Raises InvalidInput."""
    if (text := call.last_event_id) is None:
        return LogCursor(call.query.task or 0)
    if _CURSOR.fullmatch(text):
        cursor = LogCursor(*map(int, text.split(".")))
        if cursor.tail_lines < (call.query.tail or 1):
            return cursor
    raise InvalidInput(f"{text[:64]!r} is not a position in these pages")


async def _pages(
    call: Call[PagesQuery, None], view: View, cursor: LogCursor, end_task: int, since_ms: int
) -> Items:
    query = call.query
    while cursor.task < end_task:
        asked = msgspec.convert(cursor.query(query.attempt, query.tail), LogQuery)
        asked = msgspec.structs.replace(asked, stream=query.stream, limit=limits.LOG_TAIL_LINES)
        try:
            if view is call.gateway.view:  # the job may move to the history meanwhile
                view = await view_of(call.gateway, call.path("id"))
            page = msgspec.to_builtins(await page_of(call, view, asked, since_ms))
        except JobdError as error:
            yield [Item("problem", problem_of(error))]
            return
        cursor = cursor.after(page, query.tail)
        yield [Item("page", page, str(cursor))]
        await asyncio.sleep(0)  # the page of a task that hasn't started waits for nothing
    yield [Item("end", {}, END_ID)]
