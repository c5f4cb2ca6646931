"""Connect a node's scheduler, servers, GPUs and slots, for production and simulations alike.

These actors share one event loop, and read a few of each other's properties. Every such read is
set up here. They change each other's state only through messages.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Generic, NamedTuple, Protocol, TypeVar

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.gpu.load import GpuLoad
from actors.core.job.outages.local_stops import LocalStops
from actors.core.placement import NodeCapacity, Offer
from actors.core.server.stopping import Served
from actors.core.store.state import State
from actors.execution.attempt.finish_route import FinishRoute
from actors.execution.scheduler import Scheduler
from actors.execution.servers import Servers
from actors.model.gpu import Card
from actors.runtime import LoopActor

A = TypeVar("A", bound=LoopActor)
Spawn = Callable[[str, Callable[[], LoopActor], str | None], object]  # address, factory, parent


class Live(Generic[A]):
    """Spawns an actor. Calling it returns the current instance, which each restart replaces."""

    def __init__(
        self, spawn: Spawn, address: str, factory: Callable[[], A], parent: str | None = None
    ) -> None:
        def make() -> A:
            self._actor = factory()
            return self._actor

        spawn(address, make, parent)

    def __call__(self) -> A:
        """Return the current instance."""
        return self._actor


class GpuReadings(Protocol):
    """The latest measurement of a node's GPUs."""

    @property
    def cards(self) -> Iterable[Card]:
        """The node's GPUs."""

    def load_of(self, attempt: str) -> GpuLoad:
        """Return whether an attempt was computing."""


class SlotFactory(Protocol):
    """Creates slot actors, whose backends are already chosen."""

    def __call__(
        self,
        *,
        index: int,
        cards: Callable[[], Iterable[Card]],
        local_stops: Callable[[], LocalStops],
        route: FinishRoute,
    ) -> LoopActor:
        """Return the slot actor with a number."""


class Assembly(NamedTuple):
    """The connected actors, and the GPUs that they see."""

    scheduler: Live[Scheduler]
    servers: Live[Servers]
    cards: Callable[[], Iterable[Card]]


def assemble(
    spawn: Spawn,
    state: State,
    peers: Peers,
    *,
    total: NodeCapacity,
    offers: Mapping[str, Offer],
    gpus: Callable[[], GpuReadings],
    local_stops: Callable[[], LocalStops],
    new_slot: SlotFactory,
    served: dict[str, Served],
    probe: Callable[[Served], None],
    free_port: Callable[[], int],
) -> Assembly:
    """Spawn the servers' actor and the scheduler, which adds slots. `/execution` must exist."""
    slots = set[int]()
    route = FinishRoute(state, peers, lambda: scheduler().session)

    def cards() -> Iterable[Card]:
        return gpus().cards

    def add_slot(index: int) -> None:
        if index not in slots:  # an earlier instance of the scheduler may have added it
            slots.add(index)
            slot = partial(new_slot, index=index, cards=cards, local_stops=local_stops, route=route)
            spawn(addresses.slot(index), slot, addresses.EXECUTION)

    def new_servers() -> Servers:
        return Servers(
            state,
            total.node,
            served,
            probe=probe,
            cards=cards,
            gpu_load=lambda attempt: gpus().load_of(attempt),
        )

    def new_scheduler() -> Scheduler:
        return Scheduler(
            state,
            peers,
            total=total,
            offers=offers,
            add_slot=add_slot,
            cards=cards,
            free_port=free_port,
            local_stops=local_stops,
            server_uses=lambda: servers().uses,
        )

    servers = Live(spawn, addresses.SERVERS, new_servers)
    scheduler = Live(spawn, addresses.SCHEDULER, new_scheduler, addresses.EXECUTION)
    return Assembly(scheduler, servers, cards)
