"""Count the nominal times in a time range without listing them all.

Rules of this file:
- The count agrees with `times.nominal_times`, which finds the times one by one.
- While the UTC offset is constant, a local day has the times of the expressions that match it, so
  the count is cached for each set of matching expressions. Times are examined one by one only at
  the ends of such a stretch, at the ends of the range, and where the clock skips an hour.
"""

from __future__ import annotations

import datetime
from bisect import bisect_left
from collections.abc import Iterator
from functools import lru_cache
from itertools import product
from typing import Any, Final, NamedTuple

from actors.core.recurrence.cron import has_any_hour, next_local, plain_cron
from actors.core.recurrence.times import LAST_MS, REAL_TIME
from actors.core.recurrence.zone import Stretch, stretch_at
from actors.model.recurrence import Recurrence

_DAY_S: Final = 86_400
_EPOCH: Final = datetime.date(1970, 1, 1).toordinal()


class _Days(NamedTuple):
    """What an expression says: seconds of a day, and the days, None where they must be asked for.

    `either`: a day of the month or one of the week is enough.
    """

    text: str
    seconds: tuple[int, ...]
    months: frozenset[int] | None
    days: frozenset[int] | None
    weekdays: frozenset[int] | None
    either: bool
    is_marked: bool  # by `L`, `W` or `#`

    def has(self, day: int) -> bool:
        """Return whether a day, counted from 1970, is one of its days."""
        date = datetime.date.fromordinal(_EPOCH + day)
        if self.is_marked:
            return date.day in _marked_days(self.text, date.year, date.month)
        if self.months is not None and date.month not in self.months:
            return False
        by_day = self.days is None or date.day in self.days
        by_week = self.weekdays is None or date.isoweekday() % 7 in self.weekdays
        return by_day or by_week if self.either else by_day and by_week


class _Part(NamedTuple):
    """Where an expression holds: from `start_s` to before `end_s`, on a clock with this offset."""

    days: _Days
    start_s: int
    end_s: int
    offset_s: int

    def within(self, start_s: int, end_s: int) -> _Part:
        """Return what of it is in a span."""
        return self._replace(start_s=max(self.start_s, start_s), end_s=min(self.end_s, end_s))

    def times(self) -> Iterator[tuple[int, tuple[int, ...]]]:
        """Yield its days: when each begins, and the seconds of it."""
        start_s, end_s = self.start_s + self.offset_s, self.end_s + self.offset_s
        for day in range(start_s // _DAY_S, (end_s - 1) // _DAY_S + 1):
            if start_s < end_s and self.days.has(day):
                seconds, midnight_s = self.days.seconds, day * _DAY_S
                first = bisect_left(seconds, start_s - midnight_s)
                last = bisect_left(seconds, end_s - midnight_s)
                yield midnight_s - self.offset_s, seconds[first:last]


def count_times(recurrence: Recurrence, name: str, after_ms: int, until_ms: int) -> int:
    """Return the number of nominal times of (after, until]."""
    after_ms = max(after_ms, recurrence.not_before_ms - 1, -1)
    until_ms = min(until_ms, recurrence.not_after_ms or LAST_MS, LAST_MS)
    if until_ms <= after_ms:
        return 0
    if recurrence.at_ms:
        return int(after_ms < recurrence.at_ms <= until_ms)
    if recurrence.every_ms:
        up_to = [
            max(0, (each - recurrence.anchor_ms) // recurrence.every_ms + 1)
            for each in (until_ms, after_ms)
        ]
        return up_to[0] - up_to[1]
    expressions = [_days(text, name) for text in recurrence.cron]
    start_s, end_s, found = after_ms // 1000 + 1, until_ms // 1000 + 1, 0
    while start_s < end_s:
        stretch = stretch_at(recurrence.timezone, start_s)
        stop_s = min(end_s, stretch.end_s)
        parts = [
            part.within(start_s, stop_s)
            for text, days in zip(recurrence.cron, expressions, strict=True)
            for part in _parts(text, days, recurrence, stretch)
        ]
        found += _count(parts, stretch.offset_s)
        start_s = stop_s
    return found


def _parts(text: str, days: _Days, recurrence: Recurrence, stretch: Stretch) -> Iterator[_Part]:
    """Yield where an expression holds in a stretch, by its rules for clock changes."""
    dst = REAL_TIME if has_any_hour(text) else recurrence.dst
    start_s = stretch.start_s + (stretch.repeated_s if dst.overlap == "first" else 0)
    end_s = stretch.end_s - (stretch.to_repeat_s if dst.overlap == "last" else 0)
    yield _Part(days, start_s, end_s, stretch.offset_s)
    if dst.gap == "shift" and stretch.gap_s:
        yield _Part(days, stretch.start_s, stretch.start_s + stretch.gap_s, stretch.before_s)


def _count(parts: list[_Part], offset_s: int) -> int:
    """Return how many moments some parts have together."""
    shown = [part for part in parts if part.offset_s == offset_s]
    skipped_s = max([part.end_s for part in parts if part.offset_s != offset_s], default=0)
    start_s = max(skipped_s, *(part.start_s for part in shown)) + offset_s
    first = -(-start_s // _DAY_S)  # the first and the last day that all of them have whole
    last = max(first, (min(part.end_s for part in shown) + offset_s) // _DAY_S)
    whole_s = first * _DAY_S - offset_s, last * _DAY_S - offset_s
    edges = [
        edge
        for part in parts
        for edge in (part.within(0, whole_s[0]), part.within(whole_s[1], part.end_s))
    ]
    sizes: dict[tuple[bool, ...], int] = {}
    if len(parts) == 1:  # none of its moments comes twice
        found = sum(len(seconds) for edge in edges for _, seconds in edge.times())
    else:
        found = len(
            {day_s + second for edge in edges for day_s, each in edge.times() for second in each}
        )
    for day in range(first, last):
        matching = tuple([part.days.has(day) for part in shown])
        if matching not in sizes:
            chosen = [
                part.days.seconds for part, is_one in zip(shown, matching, strict=True) if is_one
            ]
            sizes[matching] = len(set().union(*chosen)) if len(chosen) != 1 else len(chosen[0])
        found += sizes[matching]
    return found


@lru_cache(64)
def _days(text: str, name: str) -> _Days:
    from croniter import croniter  # as in cron.py: only who has a cron needs it

    plain = plain_cron(text, name)
    expanded: Any = croniter.expand(plain, second_at_beginning=True)
    fields, marks = expanded
    minutes, hours, days, months, weekdays = fields[:5]
    seconds = fields[5] if len(fields) > 5 else [0]
    ranges = [
        range(most) if field[0] == "*" else sorted(set(field))
        for field, most in ((hours, 24), (minutes, 60), (seconds, 60))
    ]
    months_, days_, weekdays_ = map(_numbers_in, (months, days, weekdays))
    date = plain.split()[-3:]
    return _Days(
        " ".join(["0", "0", *date]),
        tuple([hour * 3600 + minute * 60 + second for hour, minute, second in product(*ranges)]),
        months_,
        days_,
        weekdays_,
        either=days_ is not None and weekdays_ is not None,
        is_marked=bool(marks) or "W" in date[0].upper() or "L" in date[0].upper(),
    )


def _numbers_in(field: list[int | str]) -> frozenset[int] | None:
    """Return the numbers that an expanded field allows, or None if it allows all."""
    if field[0] == "*":
        return None
    return frozenset([value for value in field if isinstance(value, int)])


@lru_cache(1024)
def _marked_days(text: str, year: int, month: int) -> frozenset[int]:
    """Return the days of a month that an expression names at midnight."""
    found = set()
    moment = datetime.datetime(year, month, 1) - datetime.timedelta(seconds=1)  # noqa: DTZ001 - local
    while (following := next_local(text, "", moment)) and following.month == month:
        if following.year != year:
            break
        found.add(following.day)
        moment = following
    return frozenset(found)
