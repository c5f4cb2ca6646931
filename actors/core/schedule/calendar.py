"""List a schedule's runs within a time range, grouping frequent runs together."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from actors.core.recurrence.times import LAST_MS, latest, next_ms, nominal_times
from actors.core.schedule.turn import fires_left
from actors.model.recurrence import Recurrence
from actors.model.schedule import Schedule

_HOUR_MS: Final = 3_600_000
_DAY_MS: Final = 24 * _HOUR_MS
_COUNTED: Final = 100  # fires of cron expressions are counted one by one


class Fires(NamedTuple):
    """Consecutive runs. A `number` of 0 means that there were too many to count."""

    first_ms: int
    last_ms: int
    number: int


def fires_ahead(
    name: str, schedule: Schedule, since_ms: int, until_ms: int | None
) -> Iterator[Fires]:
    """Yield the fires of [since, until), each at a bounded cost.

    With `until_ms`, fires at most an hour apart are joined within each day from `since_ms` on.
    Of a cron's fires before `since_ms`, only the first hundred count towards `max_fires`.
    """
    recurrence, left = schedule.recurrence, fires_left(schedule)
    first_ms: int | None = schedule.next_ms
    if schedule.next_ms < since_ms:
        if recurrence.max_fires:
            left -= _row(recurrence, name, schedule.next_ms, since_ms, LAST_MS, left).number
        first_ms = next_ms(recurrence, name, since_ms - 1)
    while first_ms is not None and left > 0 and (until_ms is None or first_ms < until_ms):
        fires = Fires(first_ms, first_ms, 1)
        if until_ms is not None:
            end_ms = min(until_ms, first_ms - (first_ms - since_ms) % _DAY_MS + _DAY_MS)
            fires = _row(recurrence, name, first_ms, end_ms, _HOUR_MS, left)
        yield fires
        first_ms, left = next_ms(recurrence, name, fires.last_ms), left - fires.number


def _row(
    recurrence: Recurrence, name: str, first_ms: int, end_ms: int, apart_ms: int, most: int
) -> Fires:
    """Return a fire with those before `end_ms` that follow it at most `apart_ms` apart."""
    if 0 < recurrence.every_ms <= apart_ms:
        span_ms = min(end_ms - 1, recurrence.not_after_ms or LAST_MS) - first_ms
        number = min(most, span_ms // recurrence.every_ms + 1)
        return Fires(first_ms, first_ms + (number - 1) * recurrence.every_ms, number)
    last_ms, number = first_ms, 1
    for nominal_ms in nominal_times(recurrence, name, first_ms):
        if nominal_ms >= end_ms or nominal_ms - last_ms > apart_ms or number >= most:
            break
        if number == _COUNTED:
            if recurrence.max_fires:  # its end depends on the number: another row follows
                break
            rest, _ = latest(recurrence, name, last_ms, end_ms - 1, 2)
            return Fires(first_ms, rest[-1], 0)
        last_ms, number = nominal_ms, number + 1
    return Fires(first_ms, last_ms, number)
