"""Estimate the other nodes' free capacity, and decide when this node may claim a job.

Times are monotonic, in milliseconds.

The table shows conflicts per 100 claims in the simulation, with three nodes of two slots each,
150 jobs submitted at once, no faults, and without the order of `vacancies.py`:

    job duration    this code    capacity from heartbeats only    without delays by rank
    5 ms            7            25                               27
    50 ms           6            12                               17
    300 ms          2            10                               10
"""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Mapping, Sequence
from typing import Final

import msgspec

from actors.core.cluster.availability import cordoned
from actors.core.cluster.lacked_sets import LackedSets
from actors.core.cluster.peers import Peers
from actors.core.gpu.admission import CardRoom, card_rooms
from actors.core.placement import NodeCapacity, NodeRoom, Offer, Placed, PoolRoom, Slots, takes_slot
from actors.core.python.worker_settings import gpu_worker_kind
from actors.core.scheduling.lending import with_loans
from actors.core.scheduling.worker_calls import idle_among
from actors.core.store.view import View
from actors.model import keys
from actors.model.gpu import Card, GpuGrant, GpuWorker
from actors.model.resources import Resources
from actors.model.spec import JobSpec

CLAIM_RANK_MS: Final = 200
SILENT_MS: Final = 5_000


class Taken(msgspec.Struct, frozen=True):
    """What one attempt takes of its node, or a claim under way."""

    resources: Resources
    gpus: tuple[GpuGrant, ...] = ()
    executor: str = ""
    pool: str | None = None  # then it takes a slot of that pool, and nothing of the node
    slots: int = 1
    worker_kind: str = ""  # of the worker that keeps its GPUs afterwards
    has_pool_gpus: bool = False
    is_actor: bool = False


def taken_by(spec: JobSpec, gpus: tuple[GpuGrant, ...]) -> Taken:
    """Return the room that an attempt or a claim takes."""
    kind = gpu_worker_kind(spec) if gpus else ""
    pool = spec.placement.pool
    has_pool_gpus = pool is not None and spec.gpu is not None
    slots = takes_slot(spec)
    return Taken(
        spec.resources, gpus, spec.executor, pool, slots, kind, has_pool_gpus, spec.is_actor
    )


def is_usable(worker: GpuWorker, cards: Iterable[Card]) -> bool:
    """Return whether a worker may get another call."""
    ready = {card.uuid for card in cards if card.state == "ok"}
    return not worker.is_leaving and all(grant.uuid in ready for grant in worker.gpus)


def room_beside(
    total: NodeCapacity,
    cards: Iterable[Card],
    held: Collection[Taken],
    offers: Mapping[str, Offer] = {},
    pools: Mapping[str, PoolRoom] = {},
    conditions: Mapping[str, str] = {},
    lacked: Container[str] = (),
    idle: Sequence[GpuWorker] = (),
) -> NodeRoom:
    """Return what a node has free beside what is held of it, and beside its `idle` workers."""
    free = total.total - Resources.sum([taken.resources for taken in held])
    grants = [grant for taken in held for grant in taken.gpus]
    grants += [grant for worker in idle for grant in worker.gpus]
    executors = [taken.executor for taken in held if taken.slots]
    shared, own = total.slots_total - len(executors), {}
    for name, offer in offers.items():
        shared += (used := executors.count(name))
        own[name] = Slots(offer.slots, offer.slots - used)
    rooms = card_rooms(cards, grants)
    usable = tuple([each for each in idle if is_usable(each, [room.card for room in rooms])])
    capacity = total.with_free(shared, free)
    actors = sum([taken.is_actor for taken in held])
    return NodeRoom(capacity, rooms, own, pools, conditions, lacked, workers=usable, actors=actors)


def settled(room: NodeRoom) -> NodeRoom:
    """Return a node's room once the driver has freed the memory of the attempts that are gone."""
    return room._replace(cards=tuple(map(_settled_card, room.cards)))


def _settled_card(room: CardRoom) -> CardRoom:
    card = room.card
    over_bytes = card.over_bytes if room.holders else 0
    freed_bytes = card.unreturned_bytes + card.over_bytes - over_bytes
    card = msgspec.structs.replace(card, unreturned_bytes=0, over_bytes=over_bytes)
    return room._replace(card=card, free_bytes=room.free_bytes + freed_bytes)


def overlap(room: NodeRoom, other: NodeRoom) -> NodeRoom:
    """Return the room that is free in both of two states of one node."""
    a, b = room.capacity, other.capacity
    free = Resources(min(a.cpu_milli_free, b.cpu_milli_free), min(a.memory_free, b.memory_free))
    return room._replace(
        capacity=a.with_free(min(a.slots_free, b.slots_free), free),
        cards=tuple(map(_card_overlap, room.cards, other.cards)),
        workers=tuple([each for each in room.workers if each in other.workers]),
        actors=max(room.actors, other.actors),
        own_slots={
            name: Slots(slots.total, min(slots.free, other.own_slots[name].free))
            for name, slots in room.own_slots.items()
        },
    )


def _card_overlap(room: CardRoom, other: CardRoom) -> CardRoom:
    return CardRoom(
        room.card,
        min(room.free_bytes, other.free_bytes),
        max(room.granted_bytes, other.granted_bytes),
        max(room.holders, other.holders),
        room.is_exclusive or other.is_exclusive,
    )


class Room:
    """The attempts of other nodes, kept from the feed, and what is free beside them.

    A heartbeat gives a node's total capacity and other programs' use of its GPUs. The capacity in
    use comes from the attempts in the view. So nodes at the same revision place a job on the same
    node, however old the heartbeats are.
    """

    def __init__(self, view: View, peers: Peers) -> None:
        self._view = view
        self._peers = peers
        self._held: dict[str, dict[str, Taken]] = {}  # by node and attempt
        self._node_of: dict[str, str] = {}
        self.deferred: Mapping[str, frozenset[str]] = {}  # the functions, by node

    def clear(self) -> None:
        """Forget all attempts: they are found again."""
        self._held.clear()
        self._node_of.clear()

    def take(self, attempt: str, node: str, taken: Taken) -> None:
        """An attempt is in the state; again is the same."""
        self._node_of[attempt] = node
        self._held.setdefault(node, {})[attempt] = taken

    def free(self, attempt: str) -> str | None:
        """Forget an attempt that has gone. Return its node, or None if it was not there."""
        node = self._node_of.pop(attempt, None)
        if node is not None:
            del self._held[node][attempt]
        return node

    def others(self, gone: Container[str] = ()) -> list[NodeRoom]:
        """Return the room of the other nodes that are alive and up, without these attempts."""
        return [
            self.without(capacity, gone)
            for node, capacity in self._peers.capacities().items()
            if node != self._peers.node and self._is_up(node)
        ]

    def takers(self) -> list[NodeRoom]:
        """Return those of them that could start something now, without their pools.

        Only its holder claims for a pool. Other nodes take a pool's state from the heartbeats, and
        only to explain it.
        """
        others = [room._replace(pools={}) if room.pools else room for room in self.others()]
        rooms = [(room.capacity, room) for room in others if room.open_slots]
        return [room for e, room in rooms if e.ready and not e.cordoned]

    def _is_up(self, node: str) -> bool:
        entry = self._view.get(keys.session(node))
        return entry is not None and entry.record.state == "up"

    def attempts_on(self, node: str) -> Iterable[str]:
        """Return the attempts that hold room on another node."""
        return self._held.get(node, ())

    def idle_workers_on(self, node: str) -> list[GpuWorker]:
        """Return the idle GPU workers of another node, by its last heartbeat."""
        heartbeat = self._peers.heartbeat(node)
        if heartbeat is None or not heartbeat.gpu_workers:
            return []
        return idle_among(heartbeat.gpu_workers, self._held.get(node, {}))

    def without(self, said: NodeCapacity, tenants: Container[str]) -> NodeRoom:
        """Return another node's room as it would be if these tenants were gone."""
        node = said.node
        heartbeat = self._peers.heartbeat(node)
        assert heartbeat is not None, "it brought the capacity"
        held = {key: taken for key, taken in self._held.get(node, {}).items() if key not in tenants}
        total = said._replace(cordoned=cordoned(self._view, node))
        room = room_beside(
            total,
            heartbeat.gpus,
            held.values(),
            heartbeat.offers,
            heartbeat.pools,
            heartbeat.details,
            LackedSets(self._view, node),
            [each for each in self.idle_workers_on(node) if each.key not in tenants],
        )
        deferred = self.deferred.get(node, frozenset())
        room = room._replace(devices=heartbeat.devices, deferred=deferred, caps=heartbeat.caps)
        return with_loans(room, [wait for wait in heartbeat.waits if wait.attempt in held])


class ClaimTurns:
    """Since when jobs that rank another node first could have started there.

    This node waits `CLAIM_RANK_MS` for each node that a job ranks before it.
    """

    def __init__(self, node: str) -> None:
        self._node = node
        self._since_ms: dict[tuple[str, int], int] = {}
        self._silent: dict[str, int] = {}  # node → until when it is left out

    def heard(self, node: str) -> None:
        """A node claims."""
        self._silent.pop(node, None)

    def silent(self, now_ms: int) -> list[str]:
        """Return the nodes that are left out."""
        return sorted(node for node, until_ms in self._silent.items() if until_ms > now_ms)

    def speaking(self, nodes: Iterable[NodeRoom], now_ms: int) -> list[NodeRoom]:
        """Return the nodes that are not left out."""
        return [each for each in nodes if self._silent.get(each.node, 0) <= now_ms]

    def of(self, placed: Iterable[Placed], now_ms: int) -> tuple[list[tuple[str, int]], int | None]:
        """Return what is this node's to claim now, best first, and when to look again, if ever."""
        mine: list[tuple[str, int]] = []
        since_ms: dict[tuple[str, int], int] = {}
        next_ms = None
        for found in placed:
            work = found.job_id, found.task_index
            rank = found.nodes.index(self._node) if self._node in found.nodes else -1
            if rank < 0:
                continue
            if rank:
                since_ms[work] = self._since_ms.get(work, now_ms)
                turn_ms = since_ms[work] + rank * CLAIM_RANK_MS
                if turn_ms > now_ms:
                    next_ms = turn_ms if next_ms is None else min(next_ms, turn_ms)
                    continue
                # These nodes have missed their turns. Each is ignored until it claims again, for at
                # most `SILENT_MS`, so a frozen node delays only one job.
                self._silent |= dict.fromkeys(found.nodes[:rank], now_ms + SILENT_MS)
            mine.append(work)
        self._since_ms = since_ms
        return mine, next_ms
