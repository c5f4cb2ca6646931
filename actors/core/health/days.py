"""The days of a schedule that runs at most daily: how long they are listed, and their backfills.

A day is listed while the problem that has cost it lasts, and for `LISTED_DAYS_S` after that. Later
problems don't prolong this time, or the list of a laptop that is off on weekends would never end.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from itertools import islice, pairwise
from typing import Final, NamedTuple

from actors import limits
from actors.core.recurrence.times import next_ms, nominal_times
from actors.core.recurrence.zone_data import zone_of
from actors.core.schedule.moment import nominal_time
from actors.core.store.view import View
from actors.model.health import HealthRecord
from actors.model.job import Job
from actors.model.run import Run
from actors.model.schedule import Schedule

_SHORTEST_DAY_MS: Final = 23 * 3_600_000
_SAMPLED_TIMES: Final = 8
_NAMED_RANGES: Final = 4  # as many as a week can have


class DayWords(NamedTuple):
    """Some days in words, and the commands that run them."""

    dates: str
    commands: str


def runs_at_most_daily(name: str, schedule: Schedule, from_ms: int) -> bool:
    """Allow for one short interval, because a clock change can repeat a time."""
    times = islice(nominal_times(schedule.recurrence, name, from_ms - 1), _SAMPLED_TIMES)
    short = [later for earlier, later in pairwise(times) if later - earlier < _SHORTEST_DAY_MS]
    return len(short) <= 1


def still_listed(
    ends: Mapping[int, int], health: HealthRecord, noted_ms: int, now_ms: int
) -> dict[int, int]:
    """Return the times that are still listed, each with its end, which is 0 until a recovery."""
    new_end_ms = 0
    if health.problem is None:
        new_end_ms = max(noted_ms, health.since_ms) + limits.LISTED_DAYS_S * 1000
    dated = {time_ms: end_ms or new_end_ms for time_ms, end_ms in ends.items()}
    return {time_ms: end_ms for time_ms, end_ms in dated.items() if not 0 < end_ms <= now_ms}


def scheduled_ms(view: View, work: Job | Run) -> int:
    """Return the scheduled time for which a job or a run was started, or 0."""
    nominal = nominal_time(view, work.cause)
    return round(datetime.fromisoformat(nominal).timestamp() * 1000) if nominal else 0


def date_at(schedule: Schedule, time_ms: int) -> str:
    """Return the date of a time in a schedule's time zone."""
    zone = zone_of(schedule.recurrence.timezone)
    return datetime.fromtimestamp(time_ms // 1000, zone).date().isoformat()


def day_words(name: str, schedule: Schedule, times: Iterable[int]) -> DayWords:
    """Name the days of these times, which are in order."""
    ranges = [
        (date_at(schedule, group[0]), date_at(schedule, group[-1]))
        for group in _consecutive(name, schedule, times)
    ]
    named = ranges[:_NAMED_RANGES]
    dates = ", ".join(first if first == last else f"{first} to {last}" for first, last in named)
    commands = " and ".join(
        f"`jobctl schedule backfill {name} --from {first} --to {last}`" for first, last in named
    )
    return DayWords(f"{dates} and later days" if len(ranges) > len(named) else dates, commands)


def _consecutive(name: str, schedule: Schedule, times: Iterable[int]) -> list[list[int]]:
    """Group times between which the schedule has no other, so that a backfill repeats no day."""
    groups: list[list[int]] = []
    for time_ms in times:
        if groups and next_ms(schedule.recurrence, name, groups[-1][-1]) == time_ms:
            groups[-1].append(time_ms)
        else:
            groups.append([time_ms])
    return groups
