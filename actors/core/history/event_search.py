"""Search the other nodes for events that this node has dropped or never had.

Rules:
- Reachable nodes are asked in turn, until one has all events from the requested position on.
- Events that no node has form a gap. The gap ends at the lowest of the nodes' floors, because from
  there on some node has every event.
- A node that is unreachable or lagging may still have the events. The gap is then uncertain, and a
  caller that can wait for that node does so.
"""

from __future__ import annotations

from collections.abc import Collection

from actors.core.disk.ports import EventPage
from actors.model.event import Place


class EventSearch:
    """One search for what is above `after`, by a node that has all above `floor`.

    `nodes` are all others that may have events, `heard` those that can be asked.
    """

    def __init__(
        self, after: Place, floor: Place, nodes: Collection[str], heard: Collection[str]
    ) -> None:
        self.after = after
        self.floor = floor  # where the gap ends, if it is one
        self.is_sure = all(node in heard for node in nodes)
        self._left = sorted(set(nodes) & set(heard))

    def next(self) -> str | None:
        """Return the node to be asked now, None when all were."""
        return self._left.pop(0) if self._left else None

    def has_it(self, page: EventPage) -> bool:
        """Take the answer of a node; say whether it goes on from the place."""
        if not page.gap and page.upto > self.after:
            return True
        if page.gap and page.floor > self.after:
            self.floor = min(self.floor, page.floor)
        else:
            self.is_sure = False
        return False

    def fail(self) -> None:
        """Note that a node did not answer."""
        self.is_sure = False
