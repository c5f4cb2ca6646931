"""Events as the API returns them."""

from __future__ import annotations

from typing import Any

import msgspec

from jobd.api.base.stamp import Stamp
from jobd.api.views.job_views import CauseView
from jobd.api.views.page import Page


class EventView(msgspec.Struct, frozen=True):
    """An event. `id` has the form `<revision>-<k>` and gives its position among all events.

    `cause` is set for custom events. System events have their cause in `data`.
    """

    id: str
    type: str
    time: Stamp
    subject: str
    data: dict[str, Any]
    trace: str
    cause: CauseView | None = None


class EventPageView(Page[EventView], frozen=True):
    """A page of events, oldest first. `gap` is true if some requested events are no longer kept.

    `partial` is true if more than the expired events may be missing, because the history is down or
    behind. Nodes of 0.9.0 leave that field out.
    """

    gap: bool
    partial: bool | None = None


class Emitted(msgspec.Struct, frozen=True):
    """The id of an emitted event."""

    id: str
