"""Build the views of the future times of a schedule, whether or not it is saved."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

from actors.core.recurrence.cron import plain_cron
from actors.core.schedule.preview import Ahead, ahead
from actors.model.recurrence import Recurrence
from jobd.api.base.stamp import stamp
from jobd.api.views.fire_views import CronPreview, PreviewedFire

_UPCOMING: Final = 5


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
