"""Keep track of the days on which a schedule got no run, until you have been told.

Rules:
- Only a schedule that runs at most daily has days. A later run makes up for none of them.
- A day is skipped if its run was missed, if the overlap policy skipped it, or if the run expired or
  was cancelled for the next one. A pause, an edit and a repeated idempotency key are your choice.
- A day is made up for once a backfill or a retry has started its run, which has its own result.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.core.health.days import (
    date_at,
    day_words,
    runs_at_most_daily,
    scheduled_ms,
    still_listed,
)
from actors.core.recurrence.times import latest
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.health import HealthRecord, SkippedDays
from actors.model.job import Job
from actors.model.run import Run
from actors.model.schedule import Fire, Schedule

INTENDED: Final = ("paused", "changed", "duplicate")  # the reasons of missed runs that you chose
_CLOCK_SLACK_MS: Final = 60_000


def skipped_days(
    view: View,
    name: str,
    schedule: Schedule,
    health: HealthRecord,
    now_ms: int,
    work: Iterable[Job | Run] = (),
) -> SkippedDays | None:
    """Return a schedule's days as they are now. `work` may have backfills and retries."""
    days = _with_new_skips(view, name, schedule, health.skipped or SkippedDays(), now_ms)
    if not days.times:
        return health.skipped
    made_up = {date_at(schedule, time_ms) for time_ms in _repeated_times(view, schedule, work)}
    left = (time_ms for time_ms in days.times if date_at(schedule, time_ms) not in made_up)
    ends = {time_ms: days.ends.get(time_ms, 0) for time_ms in left}
    listed = still_listed(ends, health, days.noted_ms, now_ms)
    if not listed:
        return SkippedDays(counted=days.counted)
    return replace(days, times=tuple(listed), ends=listed)


def backfill_advice(name: str, schedule: Schedule, days: SkippedDays) -> str:
    """Name the days, and the commands that run them."""
    dates, commands = day_words(name, schedule, days.times)
    return f"no run for {dates}; to catch up, run {commands}"


def _with_new_skips(
    view: View, name: str, schedule: Schedule, days: SkippedDays, now_ms: int
) -> SkippedDays:
    counted = days.counted
    if counted[0] > now_ms + _CLOCK_SLACK_MS:  # the clock has been set back
        counted = (0, 0)
    new = []
    for fire in schedule.recent:
        at_ms = _skipped_at(view, fire)
        if not at_ms or at_ms > now_ms + _CLOCK_SLACK_MS:
            continue
        place = (at_ms, fire.until_ms or fire.nominal_ms)
        if place > counted:
            new.append((place, fire))
    if not new:
        return days
    if not runs_at_most_daily(name, schedule, min(fire.nominal_ms for fire in schedule.recent)):
        return days
    times = {time_ms for _, fire in new for time_ms in _times_of(name, schedule, fire)}
    kept = sorted(times.union(days.times))[-limits.SKIPPED_DAYS :]
    counted = max(place for place, _ in new)
    return SkippedDays(tuple(kept), counted, now_ms, ends=days.ends)


def _skipped_at(view: View, fire: Fire) -> int:
    """Return when a scheduled time has lost its run, or 0 if it hasn't."""
    if fire.outcome != "fired":
        return 0 if fire.reason in INTENDED else fire.at_ms
    entry: Entry[Job | Run] | None
    entry = view.get(keys.job(fire.started)) or view.get(keys.run(fire.started))
    if entry is None or fire.reason in ("manual", "backfill"):
        return 0
    work = entry.record
    is_displaced = work.state == "cancelled" and work.stop_cause == "next_run"
    return work.since_ms if is_displaced or work.state == "expired" else 0


def _times_of(name: str, schedule: Schedule, fire: Fire) -> list[int]:
    if not fire.until_ms:
        return [fire.nominal_ms]
    most = 2 * limits.SKIPPED_DAYS  # `latest` may return only half as many
    return latest(schedule.recurrence, name, fire.nominal_ms - 1, fire.until_ms, most)[0]


def _repeated_times(view: View, schedule: Schedule, work: Iterable[Job | Run]) -> Iterator[int]:
    """Yield the scheduled times for which a backfill or a retry has started a run."""
    yield from (fire.nominal_ms for fire in schedule.recent if fire.reason == "backfill")
    for started in work:
        is_repeat = started.cause is not None and started.cause.kind in ("backfill", "retry")
        if is_repeat and (time_ms := scheduled_ms(view, started)):
            yield time_ms
