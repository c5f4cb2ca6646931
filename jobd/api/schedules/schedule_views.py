"""Build the views of schedules from their stored records."""

from __future__ import annotations

from typing import Any

from actors.core.recurrence.times import due_ms
from actors.core.registration import registered_by
from actors.core.schedule.backfills import remaining_runs
from actors.core.schedule.preview import reasons
from actors.core.store.view import Entry, View
from actors.core.trigger.start import is_open
from actors.model import keys
from actors.model.schedule import Fire, Schedule
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.view_builders.health import health_view, state_of_started
from jobd.api.view_builders.jobs import normal_form
from jobd.api.views.schedule_views import BackfillView, FireView, ScheduleDetail, ScheduleView


def view_of(view: View, name: str, entry: Entry[Schedule]) -> ScheduleView:
    """Return a schedule as it is listed."""
    return ScheduleView(**_fields(view, name, entry))


def detail_of(view: View, name: str, entry: Entry[Schedule], now_ms: int) -> ScheduleDetail:
    """Return a schedule by itself."""
    schedule = entry.record
    template = view.get(keys.template(name)) if schedule.target.kind == "job" else None
    return ScheduleDetail(
        **_fields(view, name, entry),
        recurrence=normal_form(schedule.recurrence),
        spec=normal_form(template.record) if template is not None else None,
        recent=[_fire(view, name, fire) for fire in reversed(schedule.recent)],
        backfills=[
            BackfillView(
                id=each.id,
                first=stamp(each.from_ms),
                last=stamp(each.to_ms),
                done_until=stamp(each.cursor_ms),
                at_once=each.at_once,
                fires=each.fires,
                remaining=remaining_runs(name, schedule, each),
            )
            for each in schedule.backfills
        ],
        reasons=reasons(view, name, schedule, now_ms),
        registered_by=registered_by(view, name),
    )


def _state(schedule: Schedule) -> str:
    if schedule.paused:
        return "paused"
    return "active" if schedule.next_ms else "finished"


def _fields(view: View, name: str, entry: Entry[Schedule]) -> dict[str, Any]:
    schedule = entry.record
    recurrence, next_ms = schedule.recurrence, 0 if schedule.paused else schedule.next_ms
    misses_ms = [fire.at_ms for fire in schedule.recent if fire.outcome != "fired"]
    return {
        "name": name,
        "starts": schedule.target.kind,
        "state": _state(schedule),
        "cron": list(recurrence.cron),
        "every_ms": recurrence.every_ms,
        "at": stamp_or_none(recurrence.at_ms),
        "timezone": recurrence.timezone,
        "next_at": stamp_or_none(next_ms),
        "due_at": stamp(due_ms(recurrence, name, next_ms)) if next_ms else None,
        "last": _fire(view, name, schedule.recent[-1]) if schedule.recent else None,
        "fires": schedule.fires,
        "missed": schedule.missed,
        "skipped": schedule.skipped,
        "last_missed_at": stamp(misses_ms[-1]) if misses_ms else None,
        "running": [each for each in schedule.running if is_open(view, schedule.target, each)],
        "health": health_view(view, keys.schedule(name)),
        "queued": len(schedule.queued),
        "created_at": stamp(schedule.created_ms),
        "revision": entry.revision,
    }


def _fire(view: View, name: str, fire: Fire) -> FireView:
    return FireView(
        nominal=stamp(fire.nominal_ms),
        until=stamp_or_none(fire.until_ms),
        at=stamp(fire.at_ms),
        outcome=fire.outcome,
        reason=fire.reason,
        count=fire.count,
        started=fire.started or None,
        detail=fire.detail,
        result=state_of_started(view, keys.schedule(name), fire.started),
    )
