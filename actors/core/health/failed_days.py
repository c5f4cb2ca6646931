"""Keep track of the days whose run has failed, for the recovery's alert and for `jobctl get`.

Rules:
- Only you know whether each day needs its own run, so a failed day needs no attention by itself.
- A day has failed if its scheduled run, its backfill or a retry of those has. A run by hand has no
  day to lose, and a day that `skipped_days.py` lists isn't listed twice.
- Any success with the same date makes up for the day, unless an event or a request has started it.
"""

from __future__ import annotations

from collections.abc import Iterable

from actors import limits
from actors.core.health.days import (
    date_at,
    day_words,
    runs_at_most_daily,
    scheduled_ms,
    still_listed,
)
from actors.core.health.origin import Origin
from actors.core.job.origin.run_date import date_of
from actors.core.recurrence.times import next_ms
from actors.core.store.view import View
from actors.model.health import HealthFinding, HealthRecord
from actors.model.job import Job
from actors.model.run import Run
from actors.model.schedule import Schedule


def failed_days(
    view: View,
    name: str,
    schedule: Schedule,
    health: HealthRecord,
    results: Iterable[tuple[HealthFinding, Origin, Job | Run]],
    now_ms: int,
) -> dict[int, int]:
    """Return a schedule's failed days after some new results, which are in order."""
    days = dict(health.failed_days)
    skipped = health.skipped.times if health.skipped else ()
    for finding, origin, work in results:
        time_ms = scheduled_ms(view, work)
        if finding.state == "succeeded" and (time_ms or not origin.input):
            date = date_of(view, work)
            days = {day: end_ms for day, end_ms in days.items() if date_at(schedule, day) != date}
        elif finding.state in ("failed", "expired") and time_ms and time_ms not in skipped:
            is_scheduled = next_ms(schedule.recurrence, name, time_ms - 1) == time_ms
            is_own = is_scheduled or not origin.is_separate  # its times may have been edited since
            if is_own and runs_at_most_daily(name, schedule, time_ms):
                days[time_ms] = 0
    newest = dict(sorted(days.items())[-limits.SKIPPED_DAYS :])
    return still_listed(newest, health, now_ms, now_ms)


def failed_advice(name: str, schedule: Schedule | None, health: HealthRecord) -> str:
    """Name a schedule's failed days and the commands that run them, or return ""."""
    if schedule is None or not health.failed_days:
        return ""
    dates, commands = day_words(name, schedule, health.failed_days)
    runs = "run" if len(health.failed_days) == 1 else "runs"
    return f"the {runs} for {dates} failed; if each day needs its own run, use {commands}"
