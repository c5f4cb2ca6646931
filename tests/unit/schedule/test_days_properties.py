"""The days that cron's `L`, `W` and `#` name, against a calendar, for every shape of a month."""

from __future__ import annotations

import calendar
import datetime
from collections.abc import Callable

import pytest

from actors.core.recurrence.cron import next_local

pytestmark = pytest.mark.sampled

YEARS = range(2020, 2032)  # each month begins on each day of the week
Month = list[datetime.date]


def nearest(day: int) -> Callable[[Month], datetime.date]:
    """The weekday of a month that is nearest to a day, or to its last one."""

    def found(month: Month) -> datetime.date:
        wanted = month[min(day, len(month)) - 1]
        weekdays = [date for date in month if date.weekday() < 5]
        return min(weekdays, key=lambda date: abs(date - wanted))

    return found


def last(weekday: int) -> Callable[[Month], datetime.date]:
    return lambda month: max(date for date in month if date.weekday() == weekday)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("days", "wanted"),
    [
        ("L * *", lambda month: month[-1]),
        ("LW * *", lambda month: max(date for date in month if date.weekday() < 5)),
        *((f"{day}W * *", nearest(day)) for day in (1, 2, 15, 28, 30, 31)),
        *((form, last(4)) for form in ("* * 5L", "* * L5", "* * friL")),
        ("* * 0L", last(6)),
        ("* * 5#2", lambda month: [date for date in month if date.weekday() == 4][1]),
    ],
)
def test_the_days_of_a_calendar(days: str, wanted: Callable[[Month], datetime.date]) -> None:
    moment = datetime.datetime(YEARS[0] - 1, 12, 31, 23)  # noqa: DTZ001 - a local time has no zone
    for year in YEARS:
        for number in range(1, 13):
            count = calendar.monthrange(year, number)[1]
            month = [datetime.date(year, number, day) for day in range(1, count + 1)]
            following = next_local(f"0 0 {days}", "", moment)
            assert following is not None
            assert following.date() == wanted(month)
            moment = following
