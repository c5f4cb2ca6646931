"""Choose the idle servers that make room for waiting work on their node.

Rules:
X1  A server stops only for work that fits no node now, and that would fit once the server is gone.
X2  Room that is about to be free counts as free, so that one job doesn't stop a second server
    while the first is still exiting.
X3  As few servers as possible stop. Those that have been idle for longest go first.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence

from msgspec.structs import replace

from actors.core.gpu.admission import CardRoom
from actors.core.placement import NodeRoom, fits
from actors.model.spec import JobSpec

RoomWithout = Callable[[Collection[str]], NodeRoom]  # this node's room if some attempts were gone


def must_make_room(
    waiting: Iterable[JobSpec],
    *,
    idle: Sequence[str],
    stopping: Collection[str],
    room_without: RoomWithout,
    others: Sequence[NodeRoom],
) -> list[str]:
    """Return the attempts to stop for the first waiting job that they help.

    `idle` are the attempts that may be stopped, from the most recently used on.
    """

    def without(attempts: Iterable[str]) -> NodeRoom:
        return _settled(room_without({*stopping, *attempts}))

    at_best, soon = without(idle), [without(()), *others]
    for spec in waiting:
        if spec.placement.pool is not None or not fits(spec, at_best):
            continue
        if any(fits(spec, room) for room in soon):
            continue
        chosen = list(idle)
        for attempt in idle:
            if fits(spec, without(fewer := [each for each in chosen if each != attempt])):
                chosen = fewer
        return chosen
    return []


def _settled(room: NodeRoom) -> NodeRoom:
    """Return a node's room once the driver has freed the memory of the attempts that are gone."""
    return room._replace(cards=tuple(map(_settled_card, room.cards)))


def _settled_card(room: CardRoom) -> CardRoom:
    card = room.card
    over_bytes = card.over_bytes if room.holders else 0
    freed_bytes = card.unreturned_bytes + card.over_bytes - over_bytes
    settled = replace(card, unreturned_bytes=0, over_bytes=over_bytes)
    return room._replace(card=settled, free_bytes=room.free_bytes + freed_bytes)
