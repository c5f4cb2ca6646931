"""Parse and validate cron expressions, and find the next matching local time.

croniter does the validation and the stepping. Syntax that it lacks or reads differently is first
translated into its dialect:

- An expression has 5 fields (minute hour day month weekday), or 6 with the seconds first. Aliases
  such as `@daily` follow crontab(5). As in cron, if both the day of the month and the day of the
  week are given, either may match.
- `H`, `H(a-b)`, `H/n`, `~` and `a~b` choose a number from the schedule's name, which is always the
  same on every node. For the day of the month, `H` is 1 to 28, so that every month has it.
- The syntax of other schedulers is accepted. `LW` (the last weekday of the month) is the weekday
  nearest to the 31st, and `5L` and `friL` are croniter's `L5`. Expressions are stored in croniter's
  spelling, because nodes of an earlier version know no other.
- Cases that croniter gets wrong are handled here: `5-5` means 5 rather than any value, `22-6/2`
  keeps counting past midnight, and `1 * friL` means the first day or the last Friday rather than a
  Friday that is both.
- An error has an offset into the text, in characters. If no date can ever match (February 30), the
  error points at the days.
"""

from __future__ import annotations

import datetime
import hashlib
import json
import re
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

from actors.core.text.spelling import did_you_mean

if TYPE_CHECKING:
    from croniter import croniter


_ALIASES: Final = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
_SOME_DAY: Final = datetime.datetime(2024, 1, 1)  # noqa: DTZ001 - a local time has no zone
_TOKEN: Final = re.compile(r"\S+", re.ASCII)
_HASHED: Final = re.compile(r"H(?:\(([0-9]+)-([0-9]+)\))?(/[0-9]+)?", re.IGNORECASE)
_TILDE: Final = re.compile(r"([0-9]*)~([0-9]*)(/[0-9]+)?")
_LAST_WEEKDAY: Final = re.compile(r"LW|WL", re.IGNORECASE)
_LAST_OF_WEEK: Final = re.compile(r"L?([0-7]|sun|mon|tue|wed|thu|fri|sat)L?", re.IGNORECASE)
_RANGE: Final = re.compile(r"(\w+)-(\w+)(?:/([0-9]+))?", re.ASCII)
_WEEK: Final = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
_YEAR: Final = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_NAMES: Final = {
    "month": {name: number for number, name in enumerate(_YEAR, 1)},
    "day of the week": {name: number for number, name in enumerate(_WEEK)},
}
_ZONE: Final = re.compile(r"(?:CRON_)?TZ=(\S+)")
_RANDOM: Final = re.compile(r"R(\(.*|/.*)?", re.IGNORECASE)
_MOST_CHARACTERS: Final = 256


class _Field(NamedTuple):
    name: str
    least: int
    most: int
    hashed_most: int


_FIELDS: Final = (
    _Field("second", 0, 59, 59),
    _Field("minute", 0, 59, 59),
    _Field("hour", 0, 23, 23),
    _Field("day of the month", 1, 31, 28),
    _Field("month", 1, 12, 12),
    _Field("day of the week", 0, 7, 6),
)


class _Token(NamedTuple):
    """One item of a field's list, where it stands in the text, and its field's number."""

    text: str
    offset: int
    field: int


class CronError(Exception):
    """An expression is wrong, from this offset (in characters) on."""

    def __init__(self, offset: int, message: str) -> None:
        super().__init__(message)
        self.offset = offset
        self.message = message


def check_cron(text: str) -> str:
    """Check an expression, and return it in croniter's spelling. Raises CronError."""
    if zone := _ZONE.match(text):
        raise CronError(0, f"set the time zone with its own key: timezone: {zone[1]}")
    expression = plain_cron(text, "", check=True)
    if _next(_stepper.__wrapped__, expression, _SOME_DAY) is None:
        tokens = _tokens(_ALIASES.get(text.lower(), text))
        raise CronError(tokens[-3].offset, f"never matches: no date is {_days(expression)}")
    for token in reversed(_tokens(text) if not text.startswith("@") else []):
        text = text[: token.offset] + _spelled(token) + text[token.offset + len(token.text) :]
    return text


def has_any_hour(text: str) -> bool:
    """Return whether an expression leaves the hour open (`*`, `*/2`): it follows real time."""
    fields = _ALIASES.get(text.lower(), text).split()
    return fields[-4].startswith("*")


def next_local(text: str, name: str, after: datetime.datetime) -> datetime.datetime | None:
    """Return the first local time above `after` (both naive), None when there is none."""
    return _next(_stepper, plain_cron(text, name), after)


def _next(
    stepper: Callable[[str], croniter], expression: str, after: datetime.datetime
) -> datetime.datetime | None:
    from croniter import CroniterBadDateError

    found: list[datetime.datetime] = []
    for side in _sides(expression):
        with suppress(CroniterBadDateError, OverflowError, ValueError):
            found.append(stepper(side).get_next(datetime.datetime, start_time=after))
    return min(found, default=None)


def _sides(expression: str) -> tuple[str, ...]:
    """Split an expression where croniter would require both day fields to match."""
    *time, day, month, weekday = expression.split()
    is_marked = "W" in day.upper() or "#" in weekday or "L" in weekday
    if not is_marked or {day, weekday} & {"*", "?"}:
        return (expression,)
    return " ".join([*time, day, month, "*"]), " ".join([*time, "*", month, weekday])


@lru_cache(4096)
def _stepper(expression: str) -> croniter:
    """Return what steps; it moves, so those that are kept are for the node's loop alone.

    A large spec is checked in another thread: it gets one of its own.
    """
    from croniter import croniter  # it loads more than decisions may; only who has a cron needs it

    return croniter(expression, _SOME_DAY, second_at_beginning=True)


@lru_cache(32_768)
def plain_cron(text: str, name: str, *, check: bool = False) -> str:
    """Return an expression in croniter's language. Raises CronError; checked, for any fault."""
    if len(text) > _MOST_CHARACTERS:
        raise CronError(
            _MOST_CHARACTERS, f"the expression is longer than {_MOST_CHARACTERS} characters"
        )
    if text.startswith("@"):
        if text.lower() not in _ALIASES:
            if text.lower().startswith("@every"):
                raise CronError(0, "an interval is not a cron expression: write `every: 5m`")
            hint = did_you_mean(text, _ALIASES) or f"; known are {', '.join(sorted(_ALIASES))}"
            raise CronError(0, f"unknown word {json.dumps(text)}{hint}")
        return _ALIASES[text.lower()]
    tokens = _tokens(text)
    fields: list[list[str]] = [[] for _ in _FIELDS]
    for token in tokens:
        plain = _unhashed(token, name)
        if check:
            _check(token, plain)
        fields[token.field].append(plain)
    given = [",".join(items) for items in fields if items]
    if check:
        _check_fields(tokens, given)
    return " ".join(given)


def _tokens(text: str) -> list[_Token]:
    words = list(_TOKEN.finditer(text))
    if len(words) not in (5, 6):
        least = text.find(words[6].group(), words[6].start()) if len(words) > 6 else len(text)
        raise CronError(least, f"expected 5 fields, or 6 with the seconds first, got {len(words)}")
    first = 6 - len(words)
    tokens = []
    for number, word in enumerate(words, first):
        offset = word.start()
        for item in word.group().split(","):
            tokens.append(_Token(item, offset, number))
            offset += len(item) + 1
    return tokens


def _unhashed(token: _Token, name: str) -> str:
    """Replace `H` and `~` with a number that depends only on the schedule's name."""
    field = _FIELDS[token.field]
    if _RANDOM.fullmatch(token.text):
        raise CronError(
            token.offset,
            "R is not supported because it changes each time; use H for a stable value",
        )
    if (match := _HASHED.fullmatch(token.text)) or (match := _TILDE.fullmatch(token.text)):
        least, most, step = match.groups()
        low, high = int(least or field.least), int(most or field.hashed_most)
    else:
        return _counted(field, _spelled(token))
    if not field.least <= low <= high <= field.most:
        raise CronError(token.offset, _bounds(field, token.text))
    if step is None:
        return str(_number(name, token.field, low, high))
    every = int(step[1:])
    if not 0 < every <= field.most:
        raise CronError(
            token.offset, f"the step {every} in {json.dumps(token.text)} is out of range"
        )
    start = _number(name, token.field, low, min(low + every - 1, high))
    # a range of one number would be the whole field to croniter
    return str(start) if start + every > high else f"{start}-{high}/{every}"


def _spelled(token: _Token) -> str:
    """Return an item in croniter's spelling."""
    field, text = _FIELDS[token.field].name, token.text
    if field == "day of the month" and _LAST_WEEKDAY.fullmatch(text):
        return "31W"
    last = _LAST_OF_WEEK.fullmatch(text) if field == "day of the week" else None
    if last is None or text.upper().count("L") != 1:
        return text
    day = last[1].lower()
    return f"L{_WEEK.index(day) if day in _WEEK else day}"


def _counted(field: _Field, text: str) -> str:
    """List the numbers of a range such as `5-5` or `22-6/2`, which croniter gets wrong."""
    match = _RANGE.fullmatch(text)
    if match is None:
        return text
    names = _NAMES.get(field.name, {})
    first, last = (
        int(end) if end.isdecimal() else names.get(end.lower(), -1) for end in match.group(1, 2)
    )
    step = int(match[3] or 1)
    if not (field.least <= last <= first <= field.most and step):
        return text
    size = 7 if field.name == "day of the week" else field.most - field.least + 1
    numbers = range(first, last + (size if last < first else 0) + 1, step)
    return ",".join([str(field.least + (number - field.least) % size) for number in numbers])


def _number(name: str, field: int, low: int, high: int) -> int:
    mixed = hashlib.blake2b(f"{field}\0{name}".encode(), digest_size=8, person=b"jobd-cron")
    return low + int.from_bytes(mixed.digest(), "big") % (high - low + 1)


def _check(token: _Token, plain: str) -> None:
    """Judge one item alone, in its field, so that a fault has a place."""
    from croniter import CroniterError, croniter

    if not plain:
        raise CronError(token.offset, f"{_FIELDS[token.field].name}: the list has an empty item")
    alone = ["*"] * 6
    alone[token.field] = plain
    try:
        croniter.expand(" ".join(alone), second_at_beginning=True)
    except (CroniterError, ValueError, KeyError, IndexError):
        raise CronError(token.offset, _bounds(_FIELDS[token.field], token.text)) from None


def _check_fields(tokens: list[_Token], given: list[str]) -> None:
    """Judge what items make together: a `15W` in a list, `1#2` beside plain days."""
    from croniter import CroniterError, croniter

    first = len(_FIELDS) - len(given)
    for i, field in enumerate(given, first):
        alone = ["*"] * 6
        alone[i] = field
        try:
            croniter.expand(" ".join(alone), second_at_beginning=True)
        except (CroniterError, ValueError):
            items = [token for token in tokens if token.field == i]
            written = json.dumps(",".join([token.text for token in items]))
            text = f"{_FIELDS[i].name}: the items of {written} can't be combined"
            raise CronError(items[0].offset, text) from None


def _bounds(field: _Field, text: str) -> str:
    return f"{field.name}: expected {field.least} to {field.most}, got {json.dumps(text)}"


def _days(expression: str) -> str:
    day, month, _ = expression.split()[-3:]
    return f"day {day} of month {month}"
