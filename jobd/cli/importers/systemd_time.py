"""Convert the calendar events and time spans of systemd.time(7)."""

from __future__ import annotations

import re
from typing import Final

from actors.core.spec.quantity import duration_text

_SHORTHANDS: Final = {
    "minutely": "*:*",
    "hourly": "*:0",
    "daily": "0:0",
    "weekly": "Mon",
    "monthly": "*-1",
    "quarterly": "1/3-1",
    "semiannually": "1/6-1",
    "yearly": "1-1",
    "annually": "1-1",
}
_WEEKDAYS: Final = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_EVENT: Final = re.compile(
    r"(?:(?P<weekdays>[A-Za-z][A-Za-z.,-]*) )?"
    r"(?:(?:(?P<year>[\d*.,/]+)-)?(?P<month>[\d*.,/]+)(?P<sign>[-~])(?P<day>[\d*.,/]+) )?"
    r"(?:(?P<hour>[\d*.,/]+):(?P<minute>[\d*.,/]+)(?::(?P<second>[\d*.,/]+))? )?"
)
_RANGE: Final = re.compile(r"(\d+)(?:\.\.(\d+))?(?:/(0*[1-9]\d*))?")
_SPAN: Final = re.compile(r"\s*(\d{1,12}(?:\.\d+)?)\s*([A-Za-z]*)")
_UNIT_SECONDS: Final = {
    name: factor
    for names, factor in (
        (("ms", "msec"), 0.001),
        (("", "s", "sec", "second", "seconds"), 1),
        (("m", "min", "minute", "minutes"), 60),
        (("h", "hr", "hour", "hours"), 3600),
        (("d", "day", "days"), 86_400),
        (("w", "week", "weeks"), 604_800),
        (("M", "month", "months"), 2_629_800),
        (("y", "year", "years"), 31_557_600),
    )
    for name in names
}


def duration_of(span: str) -> str | None:
    """Return a time span as a duration, or None for zero and infinity. Raises ValueError."""
    if span == "infinity":
        return None
    parts = _SPAN.findall(span)
    if _SPAN.sub("", span) or any(unit not in _UNIT_SECONDS for _, unit in parts):
        raise ValueError("this is not a time span")
    ms = round(1000 * sum(float(number) * _UNIT_SECONDS[unit] for number, unit in parts))
    return duration_text(ms) if ms else None


def cron_of(event: str) -> tuple[str, str | None]:
    """Return a calendar event's cron expression and time zone. Raises ValueError."""
    words = event.split()
    zone = words.pop() if len(words) > 1 and words[-1][0].isalpha() else None
    text = " ".join(words)
    found = _EVENT.fullmatch(_SHORTHANDS.get(text.lower(), text) + " ")
    if found is None:
        raise ValueError("this is not a calendar event")
    if found["year"] not in (None, "*"):
        raise ValueError("cron has no years: use `trigger.at`, or `not_before` and `not_after`")
    day, weekday = _days(found["day"] or "*", found["weekdays"], from_end=found["sign"] == "~")
    fields = [
        _field(found["second"] or "0", 0, 59),
        _field(found["minute"] or "0", 0, 59),
        _field(found["hour"] or "0", 0, 23),
        day,
        _field(found["month"] or "*", 1, 12),
        weekday,
    ]
    return " ".join(fields).removeprefix("0 "), zone


def _numbers(text: str, least: int, most: int) -> list[int]:
    numbers: set[int] = set()
    for part in text.split(","):
        found = _RANGE.fullmatch(f"{least}..{most}" if part == "*" else part)
        if found is None:
            raise ValueError(f"{part} is not a whole number or a range")
        first, last = int(found[1]), int(found[2] or (most if found[3] else found[1]))
        if not least <= first <= last <= most:
            raise ValueError(f"{part} is not between {least} and {most}")
        numbers.update(range(first, last + 1, int(found[3] or 1)))
    return sorted(numbers)


def _field(text: str, least: int, most: int) -> str:
    numbers = _numbers(text, least, most)
    if len(numbers) > 2:
        first, last, step = numbers[0], numbers[-1], numbers[1] - numbers[0]
        if numbers == list(range(first, last + 1, step)):
            span = "*" if first == least and last + step > most else f"{first}-{last}"
            return span if step == 1 else f"{span}/{step}"
    return ",".join(map(str, numbers))


def _weekday(name: re.Match[str]) -> str:
    for number, day in enumerate(_WEEKDAYS, 1):
        if name[0].lower() in (day, day[:3]):
            return str(number)
    raise ValueError(f"{name[0]} is not a day of the week")


def _days(day: str, names: str | None, *, from_end: bool) -> tuple[str, str]:
    """Return both day fields. In systemd both must match, but in cron either is enough."""
    numbered = re.sub("[A-Za-z]+", _weekday, names or "*").rstrip(",").replace("-", "..")
    weekdays = [str(number % 7) for number in _numbers(numbered, 1, 7)]
    is_any_weekday, days = len(weekdays) == 7, _numbers(day, 1, 31)
    if day == "*":
        return "*", "*" if is_any_weekday else ",".join(weekdays)
    if from_end:
        if is_any_weekday and days == [1]:
            return "L", "*"
        if len(weekdays) == 1 and re.fullmatch(r"0?7/1|0?1\.\.0?7", day):
            return "*", f"L{weekdays[0]}"
    elif is_any_weekday:
        return _field(day, 1, 31), "*"
    elif len(weekdays) == 1 and days[0] % 7 == 1 and days == list(range(days[0], days[0] + 7)):
        return "*", f"{weekdays[0]}#{days[0] // 7 + 1}"
    raise ValueError("cron can't express these days: check the date in the command")
