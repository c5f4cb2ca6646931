"""Read a list of stored events."""

from __future__ import annotations

from collections.abc import Generator
from typing import Any, Final

from jobd.api.views.event_views import EventPageView, EventView
from jobd.client.endpoints import Ops
from jobd.client.flow import Items
from jobd.client.follow import Gap
from jobd.client.lost_data import lost_events
from jobd.client.operation import Operation

_OPENINGS: Final = ("jobd:job:submitted", "jobd:pipeline:triggered")


def event_pages(
    listed: Operation[Any], after: str | None = None, *, from_oldest: bool = False
) -> Items[EventView | Gap]:
    """Yield the events after an id, with a `Gap` for those that are no longer stored.

    Raises Incomplete at the end if there was a gap. `from_oldest` allows one at the beginning.
    """
    has_loss = False
    while True:
        page = yield listed.with_query(after=after, limit=500).into(EventPageView)
        gap = page.gap
        if gap and page.partial is None:
            first = (page.items[0].type, page.items[0].id) if page.items else None
            gap = yield from confirmed_gap(listed, after, first)
        if gap:
            yield [Gap({"after": after})]
        yield page.items
        has_loss = has_loss or bool(page.partial) or (gap and not from_oldest)
        from_oldest = False
        if (after := page.next_cursor) is None:
            break
    if has_loss:
        raise lost_events()


def confirmed_gap(
    listed: Operation[Any], after: str | None, first: tuple[str, str] | None
) -> Generator[Operation[Any], Any, bool]:
    """Check a gap that a node of 0.9.0 reports. `first` is the first event's type and id.

    Such a node also counts events that its history has, or that are older than the job or the run.
    It is right only about a single event of any kind.
    """
    if first and first[0] in _OPENINGS and listed.request.operation != "list_events":
        after = first[1]
    page = yield Ops.list_events(after=after, limit=1).into(EventPageView)
    return bool(page.gap)
