"""The previews of a schedule's runs as the API returns them."""

from __future__ import annotations

import msgspec

from jobd.api.base.stamp import Stamp


class PreviewedFire(msgspec.Struct, frozen=True, kw_only=True):
    """A scheduled time, the local time in the schedule's zone, and a note if it is unusual."""

    nominal: Stamp
    local: str
    note: str


class CronPreview(msgspec.Struct, frozen=True, kw_only=True):
    """The cron expressions of a spec, and their next five times.

    In `expressions`, each `H` and `~` is replaced by the number that the schedule's name selects.
    """

    expressions: list[str]
    timezone: str
    upcoming: list[PreviewedFire]


class UpcomingFire(msgspec.Struct, frozen=True, kw_only=True):
    """An upcoming scheduled run, or `count` runs up to `last`. A `count` of 0 means over 100."""

    schedule: str
    nominal: Stamp
    due_at: Stamp
    count: int = 1
    last: Stamp | None = None


class Upcoming(msgspec.Struct, frozen=True):
    """The next runs across all schedules, sorted by their scheduled times."""

    items: list[UpcomingFire]
    more: bool = False


class Preview(msgspec.Struct, frozen=True):
    """The upcoming run times of one schedule."""

    items: list[PreviewedFire]
