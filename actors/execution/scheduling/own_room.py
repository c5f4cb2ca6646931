"""This node's free capacity: what it has, less what its attempts, claims and GPU workers use."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from actors.core.cluster.availability import cordoned
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.cluster.lacked_sets import LackedSets
from actors.core.disk.disk_users import Disks
from actors.core.gpu.admission import beside
from actors.core.placement import NodeCapacity, NodeRoom
from actors.core.scheduling.lending import with_loans
from actors.core.scheduling.room import room_beside
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.worker_calls import calls_of
from actors.core.scheduling.worker_tenants import WorkerTenants
from actors.core.store.view import View
from actors.core.supervisor.isolation import offered
from actors.execution.scheduling.readiness import Readiness
from actors.model import keys
from actors.model.devices import NodeDevices
from actors.model.gpu import Card, GpuGrant, GpuWorker
from actors.model.wait import Cap


class OwnRoom:
    """The node has `total`, and `cards` returns its GPUs as last measured.

    The scheduler sets the public fields as it learns of changes.
    """

    def __init__(
        self,
        view: View,
        total: NodeCapacity,
        readiness: Readiness,
        slots: SlotTable,
        cards: Callable[[], Iterable[Card]],
    ) -> None:
        self.node = total.node
        self.devices = NodeDevices()
        self.disk_conditions: dict[str, str] = {}
        self.are_cards_withheld = False
        self.workers = WorkerTenants(view, total.node)
        self.deferred = frozenset[str]()  # the functions whose calls must leave room
        self.caps: tuple[Cap, ...] = ()
        self._view = view
        self._total = total
        self._readiness = readiness
        self._slots = slots
        self._cards = cards

    def room(self, without: Collection[str] = ()) -> NodeRoom:
        """Return the node's total and free capacity, as it would be `without` some tenants."""
        slots, readiness = self._slots, self._readiness
        taken = [each for key, each in slots.taken.items() if key not in without]
        idle = [worker for worker in self.idle_workers if worker.key not in without]
        total = self._total._replace(
            executors=offered(readiness.allowed or self._total.executors, self._total.executors),
            cordoned=cordoned(self._view, self.node),
            ready=not readiness.obstacle,
        )
        cards, conditions = self._cards(), self.disk_conditions
        lacked = LackedSets(self._view, self.node)
        room = room_beside(total, cards, taken, slots.offers, slots.pools, conditions, lacked, idle)
        room = with_loans(room, [wait for wait in slots.waits if wait.attempt not in without])
        if self.deferred or self.caps:
            room = room._replace(deferred=self.deferred, caps=self.caps)
        if self.devices.listed:
            room = room._replace(devices=self.devices)
        if not self.are_cards_withheld:
            return room
        whole = [GpuGrant(each.card.uuid, 0, exclusive=True) for each in room.cards]
        return room._replace(cards=beside(room.cards, whole), workers=())

    def measure_disks(self, disks: Disks) -> bool:
        """Take a measurement of the disks. Return whether a full disk has space again."""
        before = self.disk_conditions
        self.disk_conditions = disk_conditions(disks, self._total.name)
        return bool(before.keys() - self.disk_conditions.keys())

    @property
    def worker_calls(self) -> dict[GpuWorker, str]:
        """The node's GPU workers, each with the attempt or claim that uses it, or with ""."""
        if not self.workers.listed:
            return {}
        held = self._slots.taken.items()
        calls = {key: e for key, e in held if keys.kind(key) != "attempt" or self._view.get(key)}
        return calls_of(self.workers.listed, calls)

    @property
    def idle_workers(self) -> list[GpuWorker]:
        """The GPU workers that have no call."""
        if not self.workers.listed:
            return []
        return [worker for worker, call in self.worker_calls.items() if not call]

    def unwanted_workers(self, idle: Iterable[GpuWorker]) -> dict[str, str]:
        """Return the `idle` workers that must end although no job needs their room, and why."""
        return self.workers.unwanted(idle, self._cards())
