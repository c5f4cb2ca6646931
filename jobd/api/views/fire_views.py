"""API response types for the future times of a schedule, whether or not it is saved."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

import msgspec

from actors.core.recurrence.cron import plain_cron
from actors.core.schedule.preview import Ahead, ahead
from actors.model.recurrence import Recurrence
from jobd.api.base.stamp import Stamp, stamp

_UPCOMING: Final = 5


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


async def cron_preview(recurrence: Recurrence | None, name: str, now_ms: int) -> CronPreview | None:
    """Return when an unsaved schedule would run, or None if it has no cron expression."""
    if recurrence is None or not recurrence.cron:
        return None
    count = min(_UPCOMING, recurrence.max_fires or _UPCOMING)
    return CronPreview(
        expressions=[plain_cron(text, name) for text in recurrence.cron],
        timezone=recurrence.timezone,
        upcoming=await previewed(ahead(recurrence, name, now_ms, count)),
    )


async def previewed(found: Iterator[Ahead]) -> list[PreviewedFire]:
    """Return scheduled times as the API shows them."""
    items: list[PreviewedFire] = []
    for each in found:
        items.append(
            PreviewedFire(nominal=stamp(each.nominal_ms), local=each.local, note=each.note)
        )
        await asyncio.sleep(0)  # the next one may be years ahead, and take a while
    return items
