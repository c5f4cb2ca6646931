"""Divide a time zone into stretches of constant UTC offset, which `zoneinfo` does not expose.

Rules of this file:
- Transitions are found by sampling each day's offset and bisecting the days on which it changes,
  since no zone changes twice in a day. After 2037, transitions follow a rule and are weeks apart,
  so weekly samples are enough.
- A stretch knows the offsets before and after it, and hence the gap or overlap at each end. A
  growing offset leaves a gap in local time, and a shrinking offset leaves an overlap.
"""

from __future__ import annotations

import datetime
import json
from bisect import bisect_right
from functools import lru_cache
from typing import Final, NamedTuple

from actors.core.recurrence.zone_data import zone_names, zone_of
from actors.core.text.spelling import did_you_mean

_DAY_S: Final = 86_400
_EPOCH: Final = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
_NO_ZONE: Final = "Factory"  # that of a machine which was told none
_LAST_YEAR: Final = 9990
_LAST_LISTED: Final = 2037  # the last year whose transitions zone data lists one by one


class UnknownZoneError(Exception):
    """No time zone has this name."""


class Stretch(NamedTuple):
    """From `start_s` to before `end_s` (Unix seconds) local time is UTC plus `offset_s`."""

    start_s: int
    end_s: int
    offset_s: int
    before_s: int  # the offset until it starts
    after_s: int  # the offset from its end on

    @property
    def gap_s(self) -> int:
        """How much of local time is missing at its start."""
        return max(0, self.offset_s - self.before_s)

    @property
    def repeated_s(self) -> int:
        """How much of local time comes again at its start."""
        return max(0, self.before_s - self.offset_s)

    @property
    def to_repeat_s(self) -> int:
        """How much of the local time at its end will come again."""
        return max(0, self.offset_s - self.after_s)


def check_zone(name: str) -> None:
    """Check a zone's name. Raises UnknownZoneError with a proposal."""
    known = zone_names() - {_NO_ZONE}
    if name not in known:
        hint = did_you_mean(name, known, 0.7)
        hint = hint or "; IANA names look like Europe/Berlin"
        raise UnknownZoneError(f"unknown time zone {json.dumps(name)}{hint}")


def day_span_ms(zone: str, text: str) -> tuple[int, int] | None:
    """Return the first and last Unix millisecond of a local day, or None if it is no date."""
    try:
        midnight = datetime.datetime.fromisoformat(f"{text}T00:00").replace(tzinfo=zone_of(zone))
        first, after = (midnight + datetime.timedelta(days) - _EPOCH for days in (0, 1))
    except (ValueError, OverflowError):
        return None
    return int(first.total_seconds()) * 1000, int(after.total_seconds()) * 1000 - 1


def stretch_at(zone: str, time_s: int) -> Stretch:
    """Return the stretch that a moment is in; it is cut a year before and after that year."""
    year = (_EPOCH + datetime.timedelta(seconds=time_s)).year
    starts, stretches = _stretches(zone, min(year, _LAST_YEAR))
    return stretches[bisect_right(starts, time_s) - 1]


@lru_cache(1024)
def _stretches(zone: str, year: int) -> tuple[tuple[int, ...], tuple[Stretch, ...]]:
    years = (year - 1, year, year + 1)
    changes = [change for each in years for change in _changes(zone, each)]
    first, end = _year_s(year - 1), _year_s(year + 2)
    starts = [first, *(time_s for time_s in changes if time_s > first)]
    ends = [*starts[1:], end]
    offsets = [_offset_s(zone, time_s) for time_s in starts]
    before = [offsets[0], *offsets[:-1]]
    after = [*offsets[1:], offsets[-1]]
    made = zip(starts, ends, offsets, before, after, strict=True)
    return tuple(starts), tuple(Stretch(*each) for each in made)


@lru_cache(4096)
def _changes(zone: str, year: int) -> tuple[int, ...]:
    """Return the first moment of each new offset of a year, found by sampling and bisecting."""
    found = []
    start, year_end = _year_s(year), _year_s(year + 1)
    step_s = _DAY_S if year <= _LAST_LISTED else 7 * _DAY_S
    before = _offset_s(zone, start)
    while start < year_end:
        end = min(start + step_s, year_end)
        after = _offset_s(zone, end)
        if after != before:
            found.append(_change_between(zone, start, end, before))
        start, before = end, after
    return tuple(found)


def _change_between(zone: str, low: int, high: int, before: int) -> int:
    while high - low > 1:
        middle = (low + high) // 2
        if _offset_s(zone, middle) == before:
            low = middle
        else:
            high = middle
    return high


def _offset_s(zone: str, time_s: int) -> int:
    moment = _EPOCH + datetime.timedelta(seconds=time_s)
    offset = moment.astimezone(zone_of(zone)).utcoffset()
    assert offset is not None, "an aware time has an offset"
    return offset // datetime.timedelta(seconds=1)


def _year_s(year: int) -> int:
    return (datetime.datetime(year, 1, 1, tzinfo=datetime.UTC) - _EPOCH) // datetime.timedelta(
        seconds=1
    )
