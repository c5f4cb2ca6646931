"""Find what waiting attempts keep from a queued job: a concurrency key, or the room of a node."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.cluster.absence import recorded_room
from actors.core.gpu.admission import CardRoom
from actors.core.job.waiting.permits import holders
from actors.core.job.work import Work
from actors.core.placement import NodeRoom, feasible
from actors.core.scheduling.precedence import may_interrupt
from actors.core.scheduling.wait_graph import Waiter
from actors.core.store.view import View
from actors.model import keys

_NOUNS: Final = {"gpu": "GPU", "cpu": "CPU", "slots": "slot"}


class Kept(NamedTuple):
    """`what` is a phrase, such as "the concurrency key db". The `keepers` hold that."""

    what: str
    keepers: Sequence[Waiter]
    is_key: bool = False


def idle_rooms(view: View) -> list[NodeRoom]:
    """Return all nodes as they would be while idle, or none if the size of a node is unknown."""
    rooms = []
    for key, _ in view.scan(keys.NODES):
        room = recorded_room(view, keys.last(key))
        if room is None:
            return []
        # A cordon will be lifted, and a dataset may be on its way.
        rooms.append(room._replace(capacity=room.capacity._replace(cordoned=False), lacked=()))
    return rooms


def as_measured(idle: NodeRoom, live: NodeRoom, waiters: Iterable[Waiter]) -> NodeRoom:
    """Take other programs' GPU memory from an idle node, and what waiters use beyond their grants.

    A GPU that takes no jobs, as during a game, stays as it is.
    """
    granted = [grant.uuid for waiter in waiters for grant in waiter.attempt.gpus]
    cards = {room.card.uuid: room for room in idle.cards}
    for room in live.cards:
        if (card := room.card).uuid in cards and card.state == "ok":
            over_bytes = card.over_bytes if room.holders == granted.count(card.uuid) else 0
            cards[card.uuid] = CardRoom.of(replace(card, unreturned_bytes=0, over_bytes=over_bytes))
    return idle._replace(cards=tuple(cards.values()))


def kept_key(view: View, work: Work, waiters: Iterable[Waiter]) -> Kept | None:
    """Return a concurrency key of which the waiters hold all permits."""
    for limit in work.spec.concurrency:
        if limit.per_ms:
            continue  # the permits of a rate limit expire
        attempts = {permit.attempt for permit in holders(view, limit)}
        keepers = [waiter for waiter in waiters if waiter.wait.attempt in attempts]
        if len(keepers) >= limit.max:
            return Kept(f"the concurrency key {limit.key}", keepers, is_key=True)
    return None


def kept_room(work: Work, idle: NodeRoom, waiters: Iterable[Waiter]) -> Kept | None:
    """Return the resource that a suitable node lacks beside the waiters."""
    room, here = idle, []
    for waiter in waiters:
        slots = int(_keeps(waiter, "slots", idle))
        holds_room = slots or waiter.has_reserved
        if waiter.attempt.node == idle.node and holds_room and not may_interrupt(work, waiter.work):
            room = room.less(waiter.work.spec, waiter.attempt.gpus, slots)
            here.append(waiter)
    if not (reasons := feasible(work.spec, room)):
        return None
    lacking = reasons[0].code
    keepers = [waiter for waiter in here if _keeps(waiter, lacking, idle)]
    return Kept(f"the {_NOUNS.get(lacking, lacking)} {where(idle, keepers)}", keepers)


def where(room: NodeRoom, waiters: Iterable[Waiter]) -> str:
    """Name a node, and the first waiters on it."""
    names = sorted({waiter.work.job.name for waiter in waiters})[:3]
    return f"of node {room.capacity.name or room.node} (held by {', '.join(names)})"


def _keeps(waiter: Waiter, resource: str, room: NodeRoom) -> bool:
    if resource == "gpu":
        return bool(waiter.attempt.gpus)
    if resource == "slots":
        lends = bool(waiter.wait.function) or waiter.work.spec.type in room.own_slots
        return not lends and not waiter.work.job.is_awaited
    return resource in waiter.work.spec.resources.kinds
