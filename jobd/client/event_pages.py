"""Read a list of stored events."""

from __future__ import annotations

from typing import Any

from jobd.api.views.event_views import EventPageView, EventView
from jobd.client.flow import Items
from jobd.client.follow import Gap
from jobd.client.lost_data import lost_events
from jobd.client.operation import Operation


def event_pages(
    listed: Operation[Any], after: str | None = None, *, from_oldest: bool = False
) -> Items[EventView | Gap]:
    """Yield the events after an id, with a `Gap` for those that are no longer stored.

    Raises Incomplete at the end if there was a gap. `from_oldest` allows one at the beginning.
    """
    has_loss = False
    while True:
        page = yield listed.with_query(after=after, limit=500).into(EventPageView)
        if page.gap:
            yield [Gap({"after": after})]
        yield page.items
        has_loss, from_oldest = has_loss or (page.gap and not from_oldest), False
        if (after := page.next_cursor) is None:
            break
    if has_loss:
        raise lost_events()
