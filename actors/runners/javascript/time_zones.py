"""Time zones for scripts, from the `tzdata` package that also decides when schedules are due.

A confined worker can't open files, so it reads them all when it starts. A zone is parsed when a
script first uses it. Scripts refer to a zone by its position in `zone_names`.
"""

from __future__ import annotations

import io
import math
from datetime import UTC, datetime, timedelta
from functools import cache
from pathlib import Path
from typing import Final
from zoneinfo import ZoneInfo

import tzdata

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_CYCLE_S: Final = 146_097 * 86_400  # the calendar repeats after 400 years


@cache
def zone_names() -> str:
    """Return the names of all zones, with spaces between them."""
    return " ".join(name for name, _ in _files())


def zone_offset(zone: float, seconds: float) -> float:
    """Return how many seconds a zone is ahead of UTC at a Unix time; NaN for invalid arguments."""
    local = _local(zone, seconds)
    return math.nan if local is None else (local.utcoffset() or timedelta()).total_seconds()


def zone_abbreviation(zone: float, seconds: float) -> float:
    """Return letters such as EST as the digits of a number in base 36; NaN if there are none."""
    local = _local(zone, seconds)
    letters = "" if local is None else local.tzname() or ""
    return int(letters, 36) if letters.isalpha() else math.nan


def _local(zone: float, seconds: float) -> datetime | None:
    if not (0 <= zone < len(_files()) and math.isfinite(seconds)):
        return None
    # JavaScript has more years than Python. No zone changes its rules before 1570 or after 2370.
    seconds = _CYCLE_S + seconds % _CYCLE_S if seconds > _CYCLE_S else max(seconds, -_CYCLE_S)
    return (_EPOCH + timedelta(seconds=seconds)).astimezone(_zone(int(zone)))


@cache
def _zone(index: int) -> ZoneInfo:
    return ZoneInfo.from_file(io.BytesIO(_files()[index][1]))


@cache
def _files() -> list[tuple[str, bytes]]:
    package = Path(tzdata.__file__).parent
    names = (package / "zones").read_text("utf-8").split()
    return [(name, (package / "zoneinfo" / name).read_bytes()) for name in names]
