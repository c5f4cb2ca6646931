"""Decode the items of a stream into views."""

from __future__ import annotations

from typing import Any

import msgspec

from jobd.api.base.message import ApiItem
from jobd.api.views.log_views import LogLine
from jobd.client.operation import ItemStream, Operation


class Gap(msgspec.Struct, frozen=True):
    """Marks a missing part of a stream. `what` describes that part.

    It was no longer kept, or its `node` can't be reached; what runs there is told once it can.
    """

    what: dict[str, Any]


class Follow(ItemStream):
    """A stream to read from `after`, and the view for each kind of item."""

    def __init__(
        self,
        operation: Operation[None],
        kinds: dict[str, type[Any]],
        *,
        after: str = "",
        ends_with: str | None = None,
    ) -> None:
        self.operation = operation._replace(awaits_end=ends_with is not None)
        self.is_over = False
        self.is_empty = True  # no item has arrived
        self.has_loss = False  # a part that the stream has left out won't follow later
        self._kinds = kinds
        self.after = after
        self._ends_with = ends_with

    def read(self, item: ApiItem) -> list[Any]:
        """Return an item's view or a Gap, or nothing for a heartbeat or the end."""
        if item.event == self._ends_with:
            self.is_over = True
            return []
        if item.event in ("gap", "unreachable"):
            gap = Gap(msgspec.json.decode(item.data))
            self.has_loss |= gap.what.get("skipped", item.event == "gap")
            return [gap]
        if (kind := self._kinds.get(item.event)) is None:
            return []
        self.is_empty = False
        view = msgspec.json.decode(item.data, type=kind)
        self.has_loss |= isinstance(view, LogLine) and view.truncated
        return [view]
