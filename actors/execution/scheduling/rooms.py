"""The room of all live nodes, with their tenants, reservations and loans."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Final

from actors.core.cluster.peers import Peers
from actors.core.placement import NodeRoom
from actors.core.scheduling.plan_inputs import askers_on, tenancy_of
from actors.core.scheduling.planner import NoPlan, Plan, plan
from actors.core.scheduling.room import Room
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.tenancy import STARTING, Booking, ServerUse, Tenancy
from actors.core.scheduling.waiting import Asker, WaitingWork
from actors.core.store.view import View
from actors.execution.scheduling.own_room import OwnRoom

PREEMPTION: Final = "preemption"  # the entity of every change to a reservation


class Rooms:
    """Combines this node's `own` room with the `remote` room of the others.

    `server_uses` returns the activity of this node's servers. While a change to the reservations
    is `undecided`, this node's room is booked as in `about_to_reserve`.
    """

    def __init__(
        self,
        view: View,
        peers: Peers,
        own: OwnRoom,
        slots: SlotTable,
        waiting: WaitingWork,
        server_uses: Callable[[], Mapping[str, ServerUse]],
        undecided: Callable[[str], bool],
        now_ms: Callable[[], int],
    ) -> None:
        self.own = own
        self.remote = Room(view, peers)
        self.server_uses = server_uses
        self.about_to_reserve: Mapping[str, Booking] = {}
        self._view = view
        self._peers = peers
        self._slots = slots
        self._waiting = waiting
        self._undecided = undecided
        self._now_ms = now_ms

    def everywhere(self) -> list[NodeRoom]:
        """Return the total and free capacity of this node and of all other live nodes."""
        return [self.own.room(), *self.remote.others()]

    def open_here(self) -> NodeRoom:
        """Return this node's free capacity that is neither reserved nor lent."""
        if self._undecided(PREEMPTION):
            return self.tenancy().open_room(list(self.about_to_reserve.values()))
        return self.tenancy().open_room() if self._waiting.has_booked_room else self.own.room()

    def open_parts(self, rooms: list[NodeRoom]) -> list[NodeRoom]:
        """Return the parts of some nodes' free room that are neither reserved nor lent."""
        if not self._waiting.has_booked_room:
            return rooms
        return [self.tenancy(room).open_room() for room in rooms]

    def reserving(self) -> set[str]:
        """Return the records of the work for which a node that could start it is making room."""
        records = set(self.about_to_reserve if self._undecided(PREEMPTION) else ())
        for node in (self.own.node, *(room.node for room in self.remote.takers())):
            records.update(work.key for work, _ in self._waiting.reserving(node))
        return records

    def plans(
        self, node: Tenancy, rooms: list[NodeRoom], *, with_queue: bool, last: Iterable[Asker] = ()
    ) -> Iterator[Plan | NoPlan]:
        """Ask the planner what should happen on a node, given the open `rooms` elsewhere."""
        askers = askers_on(node, self._waiting, with_queue=with_queue, last=last)
        return plan(askers, node, [room for room in rooms if room.node != node.room.node])

    def tenancy(self, other: NodeRoom | None = None) -> Tenancy:
        """Return a snapshot of this node, or of another node."""
        own, now_ms = self.own, self._now_ms()
        if other is None or other.node == own.node:
            uses = self.server_uses()
            return tenancy_of(
                self._view,
                self._waiting,
                own.node,
                holders=self._slots.taken,
                room_without=own.room,
                use_of=lambda key: uses.get(key, STARTING),
                workers=own.workers.tenants(own.idle_workers, now_ms),
                now_ms=now_ms,
            )
        return tenancy_of(
            self._view,
            self._waiting,
            other.node,
            holders=self.remote.attempts_on(other.node),
            room_without=partial(self.remote.without, other.capacity),
            use_of=partial(self._reported_use, other.node),
            workers=own.workers.tenants(self.remote.idle_workers_on(other.node), now_ms),
            now_ms=now_ms,
        )

    def _reported_use(self, node: str, attempt: str) -> ServerUse:
        heartbeat = self._peers.heartbeat(node)
        assert heartbeat is not None, "it brought the node's capacity"
        if doing := heartbeat.busy_servers.get(attempt):
            return ServerUse("busy", doing)
        return ServerUse("warm" if attempt in heartbeat.warm_servers else "idle")
