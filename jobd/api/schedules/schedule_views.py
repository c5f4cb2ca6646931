"""API response types for schedules, built from their stored records."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.core.recurrence.times import due_ms
from actors.core.registration import registered_by
from actors.core.schedule.preview import reasons
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.schedule import Fire, FireOutcome, Schedule
from jobd.api.base.problem import Place
from jobd.api.base.stamp import Stamp, stamp, stamp_or_none
from jobd.api.views.job_views import normal_form


class FireView(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of one scheduled time, or of `count` consecutive times.

    A `count` of 0 means that there were too many to count. `started` is the job or run that was
    started. If the run was skipped, `detail` identifies the work that was still running.
    """

    nominal: Stamp
    until: Stamp | None
    at: Stamp
    outcome: FireOutcome
    reason: str
    count: int
    started: str | None
    detail: str


class BackfillView(msgspec.Struct, frozen=True, kw_only=True):
    """A backfill in progress: its range, its position, and how many runs it has started."""

    id: str
    first: Stamp
    last: Stamp
    done_until: Stamp
    at_once: bool
    fires: int


class ScheduleView(msgspec.Struct, frozen=True, kw_only=True):
    """A schedule, as it appears in a list.

    `next_at` is its next scheduled time, and `due_at` is that time with jitter applied. Both are
    null unless the schedule is active. `at` is set for a schedule that runs only once.
    `last_missed_at` is when a scheduled run was last missed or skipped, and is null if none of the
    last 16 results is such a run.
    """

    name: str
    starts: Literal["job", "pipeline"]
    state: Literal["active", "paused", "finished"]
    cron: list[str]
    every_ms: int
    at: Stamp | None
    timezone: str
    next_at: Stamp | None
    due_at: Stamp | None
    last: FireView | None
    fires: int
    missed: int
    skipped: int
    running: list[str]
    queued: int
    created_at: Stamp
    revision: int
    last_missed_at: Stamp | None = None


class ScheduleDetail(ScheduleView, frozen=True, kw_only=True):
    """A schedule with its definition and the results of its recent runs.

    `spec` is the spec of its jobs. `reasons` explains why it is not starting anything right now.
    After you create or update the schedule, `warnings` lists settings that are valid but probably
    mistakes. `registered_by` is the JavaScript job that registered the schedule, if any.
    """

    recurrence: dict[str, Any]
    spec: dict[str, Any] | None
    recent: list[FireView]
    backfills: list[BackfillView]
    reasons: list[dict[str, str]]
    warnings: list[Place] = []
    registered_by: str | None = None


def view_of(name: str, entry: Entry[Schedule]) -> ScheduleView:
    """Return a schedule as it is listed."""
    return ScheduleView(**_fields(name, entry))


def detail_of(view: View, name: str, entry: Entry[Schedule], now_ms: int) -> ScheduleDetail:
    """Return a schedule by itself."""
    schedule = entry.noun
    template = view.get(keys.template(name)) if schedule.target.kind == "job" else None
    return ScheduleDetail(
        **_fields(name, entry),
        recurrence=normal_form(schedule.recurrence),
        spec=normal_form(template.noun) if template is not None else None,
        recent=[_fire(fire) for fire in reversed(schedule.recent)],
        backfills=[
            BackfillView(
                id=each.id,
                first=stamp(each.from_ms),
                last=stamp(each.to_ms),
                done_until=stamp(each.cursor_ms),
                at_once=each.at_once,
                fires=each.fires,
            )
            for each in schedule.backfills
        ],
        reasons=reasons(view, name, schedule, now_ms),
        registered_by=registered_by(view, name),
    )


def _fields(name: str, entry: Entry[Schedule]) -> dict[str, Any]:
    schedule = entry.noun
    recurrence, next_ms = schedule.recurrence, 0 if schedule.paused else schedule.next_ms
    state = "paused" if schedule.paused else "active" if next_ms else "finished"
    misses_ms = [fire.at_ms for fire in schedule.recent if fire.outcome != "fired"]
    return {
        "name": name,
        "starts": schedule.target.kind,
        "state": state,
        "cron": list(recurrence.cron),
        "every_ms": recurrence.every_ms,
        "at": stamp_or_none(recurrence.at_ms),
        "timezone": recurrence.timezone,
        "next_at": stamp_or_none(next_ms),
        "due_at": stamp(due_ms(recurrence, name, next_ms)) if next_ms else None,
        "last": _fire(schedule.recent[-1]) if schedule.recent else None,
        "fires": schedule.fires,
        "missed": schedule.missed,
        "skipped": schedule.skipped,
        "last_missed_at": stamp(misses_ms[-1]) if misses_ms else None,
        "running": list(schedule.running),
        "queued": len(schedule.queued),
        "created_at": stamp(schedule.created_ms),
        "revision": entry.revision,
    }


def _fire(fire: Fire) -> FireView:
    return FireView(
        nominal=stamp(fire.nominal_ms),
        until=stamp_or_none(fire.until_ms),
        at=stamp(fire.at_ms),
        outcome=fire.outcome,
        reason=fire.reason,
        count=fire.count,
        started=fire.started or None,
        detail=fire.detail,
    )
