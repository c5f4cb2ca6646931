"""Handlers for future scheduled runs: /schedules/upcoming and /schedules/{name}/preview."""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Iterator
from itertools import islice
from typing import Annotated, Final

from msgspec import Meta

from actors.core.recurrence.times import due_ms
from actors.core.schedule.calendar import Fires, fires_ahead
from actors.core.schedule.define import entry_of
from actors.core.schedule.preview import ahead, around_changes
from actors.core.schedule.turn import fires_left
from actors.core.spec.quantity import duration_ms
from actors.model import keys
from actors.model.schedule import Schedule
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery, Since, moment_or_ago
from jobd.api.view_builders.fires import previewed
from jobd.api.views.fire_views import Preview, Upcoming, UpcomingFire

PREVIEWED: Final = 100
UPCOMING: Final = 1_000

ROUTES: Final = Routes()


class UpcomingQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`since` and `until` are moments (RFC 3339), or how far ahead (`7d`).

    With `until`, a schedule's fires at most an hour apart are one item per day from `since` on.
    `per_schedule` limits the items of each schedule.
    """

    limit: Annotated[int, Meta(ge=1, le=UPCOMING)] = 20
    per_schedule: Annotated[int, Meta(ge=1, le=UPCOMING)] | None = None
    since: Since | None = None
    until: Since | None = None


class PreviewQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`after`: from when on, now without it. `around_dst`: around the next two clock changes."""

    count: Annotated[int, Meta(ge=1, le=PREVIEWED)] = 10
    around_dst: bool = False
    after: Since | None = None


@ROUTES.add("GET", "/schedules/upcoming", "read", "List upcoming scheduled runs", returns=Upcoming)
async def list_upcoming(call: Call[UpcomingQuery, None]) -> Reply:
    """List the next scheduled runs across all schedules."""
    query, now_ms = call.query, call.clock()
    until_ms = _moment_or_ahead("until", query.until, now_ms)
    since_ms = _moment_or_ahead("since", query.since, now_ms) or 0
    schedules: dict[str, Schedule] = {
        keys.last(key): entry.record
        for key, entry in call.gateway.view.scan(keys.SCHEDULES)
        if entry.record.next_ms and not entry.record.paused
    }
    # A schedule's fires are only worked out once its next time is at the top.
    heads: list[tuple[int, str, Fires | None]] = [
        (s.next_ms, n, None) for n, s in schedules.items()
    ]
    heapq.heapify(heads)
    begun: dict[str, Iterator[Fires]] = {}
    items: list[UpcomingFire] = []
    while heads and len(items) <= query.limit:
        _, name, fires = heapq.heappop(heads)
        if fires is None:
            all_fires = fires_ahead(name, schedules[name], since_ms, until_ms)
            begun[name] = islice(all_fires, query.per_schedule)
        else:
            items.append(_upcoming(name, schedules[name], fires))
        if following := next(begun[name], None):
            heapq.heappush(heads, (following.first_ms, name, following))
        await asyncio.sleep(0)  # the next one may be years ahead, and take a while
    return Reply(Upcoming(items[: query.limit], len(items) > query.limit))


def _upcoming(name: str, schedule: Schedule, fires: Fires) -> UpcomingFire:
    return UpcomingFire(
        schedule=name,
        nominal=stamp(fires.first_ms),
        due_at=stamp(due_ms(schedule.recurrence, name, fires.first_ms)),
        count=fires.number,
        last=stamp(fires.last_ms) if fires.number != 1 else None,
    )


def _moment_or_ahead(name: str, text: str | None, now_ms: int) -> int | None:
    if text is None:
        return None
    ahead_ms = duration_ms(text)
    return moment_or_ago(name, text, now_ms) if ahead_ms is None else now_ms + ahead_ms


@ROUTES.add(
    "GET", "/schedules/{name}/preview", "read", "Preview a schedule's run times", returns=Preview
)
async def preview_schedule(call: Call[PreviewQuery, None]) -> Reply:
    """Return the times at which a schedule will run next."""
    name, query = call.path("name"), call.query
    schedule = entry_of(call.gateway.view, name).record
    after_ms = max(0, moment_or_ago("after", query.after, call.clock()) or call.clock())
    if query.around_dst:
        found = around_changes(schedule.recurrence, name, after_ms, query.count)
    else:
        left = max(0, min(query.count, fires_left(schedule)))
        found = ahead(schedule.recurrence, name, after_ms, left)
    return Reply(Preview(await previewed(found)))
