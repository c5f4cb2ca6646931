"""A node's scheduler, which decides which pending work to claim for the node's free slots.

Every scheduler sees all pending work in the change feed, computes a placement across all nodes, and
claims the work placed on its own node. It claims work placed on another node only if that node
doesn't. If two nodes claim the same work, the store gives one of them a conflict (see
`docs/internals/job-lifecycle.md`). `claimer.py` submits the claims.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Final

import msgspec

from actors import addresses
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.cluster.hold import is_on_hold
from actors.core.job.waiting.permits import hash_of, in_use
from actors.core.placement import (
    HeldBack,
    Placed,
    Shape,
    Slots,
    fits,
    place,
)
from actors.core.scheduling.lending import borrowers
from actors.core.scheduling.pending import Pending
from actors.core.scheduling.plan_actions import (
    next_reservation,
    servers_to_stop,
    workers_to_dismiss,
)
from actors.core.scheduling.planner import Plan
from actors.core.scheduling.room import cordoned
from actors.core.scheduling.tenancy import Tenancy, Tenant
from actors.core.scheduling.wait_graph import WaitGraph
from actors.core.scheduling.waiting import work_of
from actors.core.storage.disk_users import Disks
from actors.core.supervisor.supervisor_protocol import Dismiss, GpuWorkers, WorkerWaits
from actors.execution.agent import CardsWithheld, ClaimsAllowed, ClaimsForbidden
from actors.execution.claimer import PREEMPTION, Claimer
from actors.execution.servers import MakeRoom, ServersLooked
from actors.execution.slot import Look
from actors.execution.supervisor_link import Unclaimed, Unreached, Wake
from actors.model import keys
from actors.model.devices import NodeDevices
from actors.model.spec import Concurrency
from actors.model.wait import Wait
from actors.runtime import After, Answered, Context, Effect, Effects, Tell, handles

_WORKERS_LINK: Final = addresses.supervisor("python")
_LOOK_S: Final = 1.0  # between two plans for the whole queue, while GPU workers or waits exist


class CardsChanged(msgspec.Struct, frozen=True):
    """A measurement has found that this node's GPUs have changed."""


class DisksMeasured(msgspec.Struct, frozen=True):
    """The latest measurement of this node's disks."""

    disks: Disks


class AttemptsWait(msgspec.Struct, frozen=True):
    """The complete set of scripts that lend their slots while they wait for a job or broadcast."""

    attempts: frozenset[str]


class WaitsChanged(msgspec.Struct, frozen=True):
    """All attempts of this node that have a waiting request, with the jobs that they await."""

    waits: tuple[Wait, ...]


class StallFound(msgspec.Struct, frozen=True):
    """The running calls of these functions block each other, so one of their waits will fail."""

    functions: frozenset[str]


class _LookAtWaits(msgspec.Struct, frozen=True):
    """A timer: an awaited job may have been queued, or a job on another node may wait for it."""


class _Turn(msgspec.Struct, frozen=True):
    """A timer: other nodes' turn to claim has passed, or a reservation or a wait has ended."""


class Scheduler(Claimer):
    """One per node."""

    mailbox_limit = 100_000  # more than the doors let wait: what a slot tells must not be dropped

    is_urgent = True
    grows = True  # an attempt writes a log and an output

    _may_have_borrowers = False
    _script_waits = frozenset[str]()

    # -- claiming

    @handles(ClaimsAllowed)
    def claims_allowed(self, message: ClaimsAllowed, context: Context) -> Iterator[Effect]:
        """Start claiming: the session is open, and the job supervisor agrees with the store.

        A dormant supervisor may exit, unless an earlier claim names it.
        """
        self._claim_as[message.executor] = message
        self._conditions.pop(message.executor, None)
        if not message.supervisor:
            is_needed = any(each.executor == message.executor for each in self._held.taken.values())
            yield Tell(addresses.supervisor(message.executor), Wake() if is_needed else Unclaimed())
        yield from self.decide()

    @handles(ClaimsForbidden)
    def claims_forbidden(self, message: ClaimsForbidden, context: Context) -> Effects:
        """Stop claiming until the next session, because no claim of an ended session commits."""
        self._claim_as.clear()
        return None

    @handles(Unreached)
    def unreached(self, message: Unreached, context: Context) -> Effects:
        """Stop claiming for an executor that can't start attempts, because they would be lost."""
        self._claim_as.pop(message.executor, None)
        if message.condition:
            self._conditions[message.executor] = message.condition
        return None

    @handles(CardsChanged)
    def cards_changed(self, message: CardsChanged, context: Context) -> Effects:
        """Claim work that waited for a GPU, and ask the slots with GPUs whether they must yield."""
        holders = [self._held.slot_of(key) for key, taken in self._held.taken.items() if taken.gpus]
        return [*[Tell(addresses.slot(slot), Look()) for slot in holders], *self.decide()]

    @handles(NodeDevices)
    def devices_found(self, message: NodeDevices, context: Context) -> Effects:
        """Claim work that waited for a device."""
        before, self._devices = self._devices, message
        return self.decide() if message != before else None

    @handles(DisksMeasured)
    def disks_measured(self, message: DisksMeasured, context: Context) -> Effects:
        """Stop claiming while a disk is full, and resume when it has space again."""
        before = self._disk_conditions
        self._disk_conditions = disk_conditions(message.disks, self._total.name)
        return self.decide() if before.keys() - self._disk_conditions.keys() else None

    @handles(CardsWithheld)
    def cards_withheld(self, message: CardsWithheld, context: Context) -> Effects:
        """Count all GPUs as booked, or stop doing so."""
        self._are_cards_withheld = message.are_withheld
        return self.decide()

    @handles(ServersLooked)
    def servers_looked(self, message: ServersLooked, context: Context) -> Iterator[Effect]:
        """Plan for the whole queue, which is too expensive to do after every change."""
        yield from self.read_feed()
        yield from self.decide(with_queue=True)
        if self._workers.listed:
            yield After(_LOOK_S, message, key="workers")

    @handles(GpuWorkers)
    def workers_reported(self, message: GpuWorkers, context: Context) -> Iterator[Effect]:
        """Take the list of GPU workers. Most lists only name a worker's next call."""
        before = {(each.key, each.is_leaving) for each in self._workers.listed}
        self._workers.report(message.workers)
        if before != {(each.key, each.is_leaving) for each in self._workers.listed}:
            yield from self.servers_looked(ServersLooked(), context)

    def decide(self, *, with_queue: bool = False) -> Iterator[Effect]:
        """Carry out the planner's plans, and claim the next work for each free slot."""
        if self.next_is(Answered) and not with_queue:
            return  # a commit answers many claims at once, and the last response decides for all
        if (bound_ms := self._waiting.revisit()) is not None:
            yield After(bound_ms / 1000, _Turn(), key="bound")
        self._order_calls()
        if self._order.deferred or self._order.turns:
            yield After(_LOOK_S, _Turn(), key="order")  # no commit tells when a wait ends
        backlog = self._waiting.backlog
        if idle := self._idle_workers:
            yield from self._dismiss(self._workers.unwanted(idle, self._cards()))
            with_queue = with_queue or self._has_rival_of_workers()
        is_booked = self._waiting.has_booked_room
        if (
            not self._may_claim
            or not (len(backlog) or is_booked)
            or cordoned(self.view, self._node)
            or is_on_hold(self.view)
        ):
            if with_queue:
                yield from self._name_servers([])
            return
        if self._waiting.take_contest() and self._server_uses():
            with_queue = True  # the key's first job may need the room of an idle server
        plans: list[Plan] = []
        if with_queue or is_booked or len(self._waiting.preemptors):
            node, others = self._tenancy(), self._open_rooms(self._room.takers())
            answers = self._plans(node, others, with_queue=with_queue)
            plans = [each for each in answers if isinstance(each, Plan)]
            yield from self._carry_out(node, plans)
        if self._held.waiting:
            yield from self._lend_to_scripts()
        if self._may_have_borrowers:
            yield from self._lend_to_awaited()
        if free := self._held.free_for(backlog.executors):
            yield from self._fill(free)
        for entry in list(self._waiting.awaited.values()):
            if self._waiting.can_start(entry, self._open_room):
                yield from self._claim(entry.job_id, entry.task_index)
        for each in plans:
            if each.step == "pass" and fits(each.asker.spec, self._open_room):
                yield from self._start(each)

    def _carry_out(self, node: Tenancy, plans: list[Plan]) -> Iterator[Effect]:
        """Claim the work whose room is free, and make room for the rest."""
        for each in plans:
            if each.step == "start":
                yield from self._start(each)
        victims = servers_to_stop(node, plans)
        yield from self._dismiss(workers_to_dismiss(node, plans))
        yield from self._name_servers([each for each in victims if not each.is_worker])
        if not self.undecided(PREEMPTION) and (
            change := next_reservation(node, plans, self.clock.now_ms())
        ):
            self._about_to_reserve = change.booked
            yield from self.submit(PREEMPTION, change.txn)

    def _start(self, planned: Plan) -> Iterator[Effect]:
        work, spec, gpus = planned.booking
        if work.key not in self._held and not self.undecided(work.key) and fits(spec, self.room):
            yield from self._claim(work.job_id, work.task_index, gpus)

    def _has_rival_of_workers(self) -> bool:
        """Return whether a job waits that may get an idle worker's GPUs before the next call."""
        room, shapes = self.room, self._waiting.backlog.shapes()
        return any(spec.local_gpu and not room.workers_for(spec) for spec, _ in shapes)

    def _dismiss(self, reasons: Mapping[str, str]) -> list[Effect]:
        workers = self._workers.dismiss(reasons)
        return [Tell(_WORKERS_LINK, Dismiss(worker, reasons[worker])) for worker in workers]

    def _name_servers(self, victims: list[Tenant]) -> Iterator[Effect]:
        """Tell the servers which of them make room, unless exactly those are draining already."""
        idle = frozenset(each.key for each in victims if each.is_idle)
        drain = frozenset(each.key for each in victims) - idle
        draining = {key for key, use in self._server_uses().items() if use.state == "draining"}
        if idle or drain != draining:
            yield Tell(addresses.SERVERS, MakeRoom(idle, drain))

    def _fill(self, free: int) -> Iterator[Effect]:
        """Claim the work that is placed on this node's `free` slots."""
        backlog = self._waiting.backlog
        now_ms = int(self.clock.monotonic_s() * 1000)
        others = self._turns.speaking(self._room.takers(), now_ms)
        next_ms, waiting, keeping = None, -1, list[int]()
        while free and len(backlog) != waiting:
            waiting = len(backlog)
            nodes = [self._open_room, *others]
            looked: dict[tuple[str, int], Pending] = {}
            full: list[Pending] = []
            limit = free + sum(room.open_slots for room in others)
            hopeless = set[Shape]()
            candidates = self._waiting.candidates(nodes, looked, full, hopeless)
            placed = place(candidates, nodes, limit, hopeless)
            if others:
                placed = self._vacancies.in_order(placed, self._spec, hopeless)
            for entry in full:
                self._waiting.set_aside(entry)
            allowed = self._within_permits(self._order.within_caps(self.view, placed))
            mine, next_ms = self._turns.of(allowed, now_ms)
            gpus = {(e.job_id, e.task_index): e.gpus for e in placed if e.nodes[0] == self._node}
            for work in mine:
                # What was taken over may have the room that was meant for one behind it.
                if not others or fits(self._waiting.wanted(*work), self._open_room):
                    yield from self._claim(*work, gpus.get(work, ()))
            keeping = list(filter(None, map(self._waiting.keeps_for_ms, looked.values())))
            free = self._held.free_for(backlog.executors)
        if next_ms is not None:
            yield After((next_ms - now_ms) / 1000, _Turn(), key="turn")
        if keeping:
            yield After(min(keeping) / 1000, _Turn(), key="kept")

    @handles(AttemptsWait)
    def attempts_wait(self, message: AttemptsWait, context: Context) -> Effects:
        """Claim for the slots that are lent now."""
        self._script_waits = message.attempts
        self._count_waiting_scripts()
        return self.decide()

    def _count_waiting_scripts(self) -> None:
        """Only the API knows of a script that keeps asking for the state of its call."""
        others = (wait.attempt for wait in self._held.reported_waits if not wait.function)
        self._held.waiting = self._script_waits.union(others)

    @handles(StallFound)
    def stall_found(self, message: StallFound, context: Context) -> Effects:
        """Keep the queue from walking into the same stall again."""
        self._caps.add(self.view, message.functions, self._running_calls(), self.clock.now_ms())
        return self.decide()

    @handles(WaitsChanged)
    def waits_changed(self, message: WaitsChanged, context: Context) -> Iterator[Effect]:
        """Claim for the slots that functions have lent. Most reports only follow a new poll."""
        if message.waits != self._held.reported_waits:
            known = {wait.attempt for wait in self._held.reported_waits}
            self._held.reported_waits = message.waits
            self._count_waiting_scripts()
            workers = {worker.call: worker.key for worker in self._workers.listed}
            for attempt in (wait.attempt for wait in message.waits if wait.function):
                if attempt in workers or attempt not in known:
                    yield Tell(_WORKERS_LINK, WorkerWaits(workers.get(attempt, ""), attempt))
            yield from self.look_at_waits(_LookAtWaits(), context)

    @handles(_LookAtWaits)
    def look_at_waits(self, message: _LookAtWaits, context: Context) -> Iterator[Effect]:
        """Look for borrowers, which is too expensive to do after every change."""
        yield from self.read_feed()
        self._may_have_borrowers = bool(self._held.reported_waits)
        yield from self.decide()
        if self._held.reported_waits:
            yield After(_LOOK_S, message, key="waits")

    def _lend_to_awaited(self) -> Iterator[Effect]:
        """Claim the jobs for which functions wait, ahead of the queue."""
        if not self._held.free_for(["python"]):
            return
        room = self._open_room
        for child in borrowers(WaitGraph(self.view, self.rooms), room, self._held):
            work = child.job_id, child.task_index
            asker = self._waiting.asker(child) if work in self._waiting.backlog else None
            if asker is not None and fits(asker.spec, room._replace(held_back=HeldBack())):
                yield from self._claim(*work)
                room = self._open_room
            if room.capacity.slots_free <= 0:
                return
        self._may_have_borrowers = False

    def _lend_to_scripts(self) -> Iterator[Effect]:
        """Claim the newest child jobs for lent slots (`actors/core/scheduling/lending.py`)."""
        for entry in self._waiting.newest_children():
            if not (lenders := self._held.lenders):
                return
            work = entry.job_id, entry.task_index
            if work not in self._waiting.backlog:
                continue
            if (spec := self._waiting.wanted(*work)).type in lenders:
                with_loan = self._open_room._replace(own_slots={spec.type: Slots(1, 1)})
                if fits(spec, with_loan):
                    yield from self._claim(*work)

    @handles(_Turn)
    def turn(self, message: _Turn, context: Context) -> Effects:
        """Decide again: this node may now claim what other nodes have not."""
        return self.decide()

    def _within_permits(self, placed: list[Placed]) -> list[Placed]:
        """Leave out work whose permit is promised, or goes to work placed before it."""
        if not any(self._spec(found.job_id).concurrency for found in placed):
            return placed
        within = []
        taken = Counter(map(hash_of, self._promised_permits(placed)))
        for found in placed:
            wanted = self._spec(found.job_id).concurrency
            if all(in_use(self.view, each) + taken[hash_of(each)] < each.max for each in wanted):
                taken.update(set(map(hash_of, wanted)))
                within.append(found)
        return within

    def _promised_permits(self, placed: list[Placed]) -> Iterator[Concurrency]:
        """Yield a limit for each permit that is free in the view, but not for the `placed` work.

        It goes to a claim under way, or to work for which others are being interrupted. And a
        finished attempt passes its permit on together with its room, which the next job may need.
        """
        for key, taken in self._held.taken.items():
            if (spec := self.view.get(keys.spec(work_of(key)[0]))) is None:
                continue  # the job is being created, or has been deleted
            if keys.kind(key) != "attempt":
                yield from spec.record.concurrency
            elif (taken.gpus or taken.resources.kinds) and self.view.get(key) is None:
                yield from (limit for limit in spec.record.concurrency if not limit.per_ms)
        reserving = set(self._about_to_reserve if self.undecided(PREEMPTION) else ())
        for node in (self._node, *(room.node for room in self._room.takers())):
            reserving.update(work.key for work, _ in self._waiting.reserving(node))
        for work in set(map(work_of, reserving)) - {(e.job_id, e.task_index) for e in placed}:
            if work in self._waiting.backlog:
                yield from self._spec(work[0]).concurrency
