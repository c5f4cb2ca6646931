"""Handlers that run a schedule for a past time range, and cancel such a backfill."""

from __future__ import annotations

import asyncio
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.recurrence.times import nominal_times
from actors.core.recurrence.zone import day_span_ms
from actors.core.schedule.define import entry_of
from actors.core.spec.quantity import moment_ms
from actors.errors import InvalidInput
from jobd.api.routing.call import Call, Reply, once
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.schedule_views import (
    Backfilled,
    BackfillWork,
)

ROUTES: Final = Routes()


class BackfillBody(
    msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename={"from_": "from"}
):
    """A range that includes both ends. Each is an RFC 3339 time, or a day in the schedule's zone.

    With `at_once`, each job starts without waiting for the previous job to finish. Each job or
    run gets the input in the spec, with the keys of `input`.
    """

    from_: str
    to: str
    at_once: bool = False
    input: Any = None


@ROUTES.add(
    "POST",
    "/schedules/{name}/backfill",
    "run",
    "Run a schedule for a past time range",
    example={"from": "2026-11-01T00:00:00Z", "to": "2026-11-03T00:00:00Z"},
    returns=Backfilled,
    status=202,
    repeatable=True,
)
async def backfill_schedule(call: Call[ChangeQuery, BackfillBody]) -> Reply:
    """Run a schedule once for each of its scheduled times in a past range."""
    schedule = entry_of(call.gateway.view, call.path("name")).record
    zone = schedule.recurrence.timezone
    first, _ = _span("from", call.body.from_, zone)
    begins, ends = _span("to", call.body.to, zone)
    last = max(begins, min(ends, call.clock()))  # today counts as far as it has passed
    runs = await _count_runs(call, first, last)
    written, made = await call.gateway.backfills.start(
        call.path("name"),
        first,
        last,
        call.body.input,
        at_once=call.body.at_once,
        request=call.request_key(f"backfill {call.path('name')}"),
    )
    return once(written, Backfilled(made, written.key, runs, schedule.paused))


async def _count_runs(call: Call[Any, Any], first_ms: int, last_ms: int) -> int:
    """Count the times in a range, which takes a while. Raises InvalidInput for too many."""
    name = call.path("name")
    recurrence = entry_of(call.gateway.view, name).record.recurrence
    found = 0
    for nominal_ms in nominal_times(recurrence, name, first_ms - 1):
        if nominal_ms > last_ms:
            break
        found += 1
        if found > limits.BACKFILL_FIRES:
            raise InvalidInput(
                f"this range contains more than {limits.BACKFILL_FIRES} scheduled runs "
                "(BACKFILL_FIRES)",
                remedy="backfill it in smaller ranges",
            )
        if found % 16 == 0:
            await asyncio.sleep(0)
    return found


def _span(name: str, text: str, zone: str) -> tuple[int, int]:
    """Return the first and the last millisecond of a time or a day. Raises InvalidInput."""
    if (time_ms := moment_ms(text)) is not None:
        return time_ms, time_ms
    if day := day_span_ms(zone, text):
        return day
    raise InvalidInput(
        f"{name} must be a date such as 2026-12-01, or a timestamp such as 2026-12-01T09:00:00Z, "
        f"not {text!r}"
    )


@ROUTES.add("GET", "/backfills/{id}", "read", "Get an unfinished backfill", returns=BackfillWork)
async def get_backfill(call: Call[ReadQuery, None]) -> Reply:
    """Return the work that a backfill has left. A finished backfill no longer exists."""
    return Reply(await call.gateway.backfills.find(call.path("id")))


@ROUTES.add("POST", "/backfills/{id}/cancel", "run", "Cancel a backfill", returns=BackfillWork)
async def cancel_backfill(call: Call[ChangeQuery, None]) -> Reply:
    """Cancel a backfill with its unfinished jobs or runs, and return the work that it had left."""
    return Reply(await call.gateway.backfills.cancel(call.path("id")))
