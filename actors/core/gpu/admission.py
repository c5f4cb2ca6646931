"""GPU admission: choose which of a node's GPUs a job can have now, or explain why it must wait.

Rules:
- A GPU's free memory is its total minus all grants, other programs' use, memory that finished jobs
  haven't returned, and running jobs' use beyond their grants. So a grant counts in full from the
  claim on, long before any measurement shows the job.
- A GPU that is held exclusively is granted to no other job. An exclusive request waits until no job
  holds the GPU.

Grants are part of the attempts' records. A lease for each GPU, or an allocator outside the store,
would be a second source of truth that has to be reconciled with the attempts after every crash.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

import msgspec

from actors.core.text.sizes import gib
from actors.model.gpu import Card, GpuGrant, GpuRequest

_LEFT_BYTES: Final = 2**30  # of a whole card that jobs may use which hold nothing of it
_CARDS_TOLD: Final = 4
_WORD: Final = re.compile(r"[a-z0-9]+")

# Obstacles that stay whatever ends on the card.
_PERMANENT: Final = frozenset(("uuid", "model", "mig", "instance", "compute", "driver", "size"))


class CardRoom(NamedTuple):
    """A card with what attempts hold of it.

    `free_bytes` may be granted; it is below zero when others came after the grants.
    """

    card: Card
    free_bytes: int
    granted_bytes: int = 0
    holders: int = 0
    is_exclusive: bool = False

    @classmethod
    def of(cls, card: Card) -> CardRoom:
        """Return the room of a card that no attempt holds."""
        return cls(card, card.memory_bytes - _used_bytes(card))

    @property
    def is_overbooked(self) -> bool:
        """Whether its grants can't all be kept."""
        return self.free_bytes < 0 or (self.is_exclusive and self.holders > 1)

    def less(self, grant: GpuGrant) -> CardRoom:
        """Return the room beside one more grant."""
        return CardRoom(
            self.card,
            self.free_bytes - grant.memory_bytes,
            self.granted_bytes + grant.memory_bytes,
            self.holders + 1,
            self.is_exclusive or grant.exclusive,
        )


class Kept(NamedTuple):
    """Cards that are kept for a request that waits, and how much has yet to be given back."""

    lacking_bytes: int
    grants: tuple[GpuGrant, ...]


class GpuLack(NamedTuple):
    """Why the cards of a node don't do. `permanent`: no job that ends would change it."""

    text: str
    permanent: bool


def card_rooms(cards: Iterable[Card], grants: Iterable[GpuGrant]) -> tuple[CardRoom, ...]:
    """Return the cards of a node with what is held of them."""
    return beside([CardRoom.of(card) for card in cards], grants)


def beside(rooms: Iterable[CardRoom], grants: Iterable[GpuGrant]) -> tuple[CardRoom, ...]:
    """Return the rooms beside more grants."""
    by_uuid = {room.card.uuid: room for room in rooms}
    for grant in grants:
        if grant.uuid in by_uuid:
            by_uuid[grant.uuid] = by_uuid[grant.uuid].less(grant)
    return tuple(by_uuid.values())


def choose(request: GpuRequest, rooms: Iterable[CardRoom]) -> tuple[GpuGrant, ...] | None:
    """Return the grants for all GPUs of a request, or None unless all of them fit now."""
    able = [room for room in rooms if not _obstacle(request, room)]
    if len(able) < request.count:
        return None
    # The fullest GPUs that fit are chosen, to leave room for large requests.
    able.sort(key=lambda room: (room.free_bytes, room.card.index, room.card.uuid))
    return tuple([_grant(request, room) for room in able[: request.count]])


def keep(request: GpuRequest, rooms: Iterable[CardRoom]) -> Kept | None:
    """Return which cards a request gets first when their jobs end; None when that won't do."""
    able = []
    for room in rooms:
        idle = CardRoom.of(msgspec.structs.replace(room.card, over_bytes=0))
        if not _obstacle(request, idle):
            wanted = request.memory_bytes if request.mode == "shared" else idle.free_bytes
            able.append((max(wanted - room.free_bytes, 0), room.card.uuid, _grant(request, idle)))
    if len(able) < request.count:
        return None
    able = sorted(able)[: request.count]
    return Kept(sum([lacking for lacking, _, _ in able]), tuple([grant for _, _, grant in able]))


def lack(request: GpuRequest, rooms: Sequence[CardRoom]) -> GpuLack | None:
    """Return why a node can't grant a request now, None when it can."""
    if not rooms:
        return GpuLack("the node has no GPU", permanent=True)
    wanted = f"needs {_request_text(request)}"
    is_known = not any(_is_unknown(room.card) for room in rooms)
    if is_known and len(rooms) < request.count:
        return GpuLack(f"{wanted}: it has {len(rooms)}", permanent=True)
    found = [(room, obstacle) for room in rooms if (obstacle := _obstacle(request, room))]
    if len(rooms) - len(found) >= request.count:
        return None
    never = sum(obstacle in _PERMANENT for _, obstacle in found)
    told = [
        f"GPU {room.card.index} {_told(obstacle, room)}" for room, obstacle in found[:_CARDS_TOLD]
    ]
    if len(found) > _CARDS_TOLD:
        told.append(f"{len(found) - _CARDS_TOLD} more can't be used either")
    is_permanent = is_known and len(rooms) - never < request.count
    return GpuLack(f"{wanted}: {'; '.join(told)}", is_permanent)


def withheld(request: GpuRequest, rooms: Sequence[CardRoom], node_name: str) -> str:
    """Return why a node can't grant a request, if a pause, a fault or other programs are why."""
    found = [(room, _obstacle(request, room)) for room in rooms if not _is_unknown(room.card)]
    outside = [(room, obstacle) for room, obstacle in found if obstacle in ("state", "others")]
    if not outside or sum(o not in _PERMANENT for _, o in found) - len(outside) >= request.count:
        return ""
    room, obstacle = outside[0]
    return f"GPU {room.card.index} of {node_name} {_told(obstacle, room)}"


def _used_bytes(card: Card) -> int:
    """Return what is used beside the grants."""
    return card.foreign_bytes + card.unreturned_bytes + card.over_bytes


def _grant(request: GpuRequest, room: CardRoom) -> GpuGrant:
    """A job that has a card alone has all that is free of it."""
    if request.mode == "exclusive":
        return GpuGrant(room.card.uuid, max(room.free_bytes, 0), exclusive=True)
    return GpuGrant(room.card.uuid, request.memory_bytes)


def _obstacle(request: GpuRequest, room: CardRoom) -> str:
    """Return what keeps a request from a card, empty when nothing does."""
    if _is_unknown(room.card):
        return "state"
    return _wrong_card(request, room.card) or _no_room(request, room)


def _is_unknown(card: Card) -> bool:
    """Whether a card has never been measured. It may stand for any number of any kind."""
    return not card.name and card.state == "cordoned"


def _wrong_card(request: GpuRequest, card: Card) -> str:
    """Return what of the card itself isn't as asked."""
    found = ""
    if request.uuid and not card.uuid.startswith(request.uuid):
        found = "uuid"
    elif request.model and not any(_words(model) <= _words(card.name) for model in request.model):
        found = "model"
    elif request.mig and request.mig != card.mig:
        found = "mig"
    elif card.mig and not _takes_instance(request):
        found = "instance"
    elif card.compute < request.compute:
        found = "compute"
    elif request.driver and _numbers(card.driver) < request.driver:
        found = "driver"
    elif card.memory_bytes < request.memory_bytes:
        found = "size"
    return found


def _takes_instance(request: GpuRequest) -> bool:
    """Whether a MIG instance does: CUDA uses one at a time, and it isn't a whole card."""
    asked_for = request.mig or request.uuid
    return bool(asked_for) or (request.count == 1 and request.memory_bytes > 0)


def _no_room(request: GpuRequest, room: CardRoom) -> str:
    """Return what keeps the card from it at this moment."""
    found = ""
    if room.card.state != "ok":
        found = "state"
    elif room.is_exclusive:
        found = "exclusive"
    elif request.mode == "exclusive" and room.holders:
        found = "held"
    elif not request.memory_bytes and not _is_whole(room.card):
        found = "others"
    elif room.free_bytes < request.memory_bytes:
        found = "memory"
    return found


def _is_whole(card: Card) -> bool:
    """Whether a job that asks for a whole card has one in this, if no job holds it."""
    left_bytes = card.unreturned_bytes + card.over_bytes
    # The job waits for memory that other jobs still use, but not for a desktop: the machine's owner
    # may use up to half of the GPU.
    return 2 * card.foreign_bytes <= card.memory_bytes and left_bytes <= _LEFT_BYTES


def _told(obstacle: str, room: CardRoom) -> str:
    """Return an obstacle as people say it, after the name of the card."""
    card, several = room.card, "s" if room.holders > 1 else ""
    texts = {
        "uuid": "isn't one of the requested GPUs",
        "model": f"is a {card.name}",
        "mig": f"is a MIG instance with profile {card.mig}" if card.mig else "isn't a MIG instance",
        "instance": f"is a MIG instance; request it with `mig: {card.mig}`",
        "compute": f"has compute capability {_version(card.compute)}",
        "driver": f"has driver {card.driver}",
        "size": f"has only {gib(card.memory_bytes)} in total",
        "state": f"is {card.state}" + (f": {card.reason}" if card.reason else ""),
        "exclusive": "is reserved exclusively by another job",
        "held": f"is held by {room.holders} job{several}",
        "others": f"has {gib(_used_bytes(card))} in use by other programs",
        "memory": f"has {gib(max(room.free_bytes, 0))} free",
    }
    return texts[obstacle]


def _request_text(request: GpuRequest) -> str:
    """Return what is asked for as people say it."""
    many = request.count > 1
    text = f"{request.count} " if many else "a " if request.memory_bytes else "a whole "
    text += " or ".join(request.model) or ("GPUs" if many else "GPU")
    if request.mig:
        text += f" instance {request.mig}"
    if request.memory_bytes:
        text += f" with {gib(request.memory_bytes)}{' each' if many else ''}"
    if request.compute:
        text += f", compute capability {_version(request.compute)}"
    if request.driver:
        text += f", driver {_version(request.driver)}"
    return text


@lru_cache(maxsize=256)
def _words(text: str) -> frozenset[str]:
    """Return the words of a card's name: `A10` isn't a part of `A100`."""
    return frozenset(_WORD.findall(text.lower()))


@lru_cache(maxsize=256)
def _numbers(version: str) -> tuple[int, ...]:
    return tuple([int(number) for number in re.findall(r"\d+", version)])


def _version(numbers: tuple[int, ...]) -> str:
    return ".".join([str(number) for number in numbers])
