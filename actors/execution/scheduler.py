"""A node's scheduler, which claims pending work and hands it to the node's executor slots.

Each node has one, at `/scheduler`, and none of them leads. Every scheduler sees all pending work in
the change feed, computes a placement across all nodes, and claims the work placed on its own node.
It claims work placed on another node only if that node doesn't. A claim is a transaction, so if two
nodes claim the same work, the store gives one of them a conflict. `actors/core/placement.py` ranks
the nodes that have room for a job.

Jobs start in order of priority, and then of submission (`actors/core/scheduling/pending.py`).
Waiting raises a priority, but only up to 89. Later jobs pass a job that fits no node, but a GPU job
that has waited for a minute begins to keep freed capacity for itself. A job may also displace idle
servers or, with `preempt`, other jobs. It then records a reservation of their room in the store.

If the scheduler crashes, the slots, the links to job supervisors and the node's agent restart with
it (`parent.py`), while running jobs continue. The agent opens a new session, so no earlier claim
can still commit. The scheduler reads its queue and its attempts from the store again, and sends
`Begin` for each attempt (see `docs/internals/job-lifecycle.md`).

It takes:
- `Nudge`, `Answered` and `Failed` from the replica: the feed has changes, or a claim has a result.
- `ClaimsAllowed`, `ClaimsForbidden`, `Unreached`, `CutOff` and `MachineStops`: whether to claim.
- `SlotFree` from a slot, once its attempt has been cleaned up.
- `CardsChanged`, `DisksMeasured`, `PoolOffered` and other news of the node's capacity.
- `AttemptsWait`, `WaitsChanged` and `StallFound`, about attempts that wait for other jobs.
- `ExtendTxn` and `HandOver`: another actor's transaction, to which it may add a claim.
- `Report` and `ReportAttempt`, for users who ask what it is doing.

It sends:
- `SubmitTxn` to the replica, with a claim or a reservation.
- `Begin` to a slot for a new attempt, and `Look` when the store has news about that attempt.
- `Serve` and `MakeRoom` to the actor that watches and stops this node's servers (`servers.py`).
- `Wake` and `Dismiss` to the links to job supervisors, to start a supervisor or end an idle worker.

For example, a job is waiting in a cluster while this node's only slot is in use:

1. The slot's attempt ends, and the slot sends `SlotFree`.
2. `decide` places the job on this node, marks the slot as taken, and submits the claim.
3. The claim commits, which creates the attempt and makes the job `running`. After a conflict, the
   slot would be free for the next job instead.
4. The feed shows the attempt, and the scheduler sends `Begin` to the slot, which starts it.

A single node usually doesn't wait for `SlotFree`. The transaction that ends an attempt passes
through the scheduler in an `ExtendTxn`, and the next claim follows it at once. A spare slot actor
takes the new attempt while the old actor cleans up (`scheduling/claimer.py`).

This file routes the messages, and `decide` lists the steps. The parts in `scheduling/` do the work.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final

import msgspec

from actors import addresses
from actors.core.alert.idle_actors import record_kept_gpus
from actors.core.cluster.availability import cordoned
from actors.core.cluster.hold import is_on_hold
from actors.core.cluster.node_state import drain_ends
from actors.core.cluster.peers import Peers
from actors.core.disk.disk_users import Disks
from actors.core.job.outages.local_stops import LocalStops
from actors.core.placement import NodeCapacity, NodeRoom, Offer
from actors.core.scheduling.planner import Plan
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.tenancy import ServerUse
from actors.core.scheduling.waiting import WaitingWork
from actors.core.store.state import State
from actors.core.store.txn import Committed, Result, Txn
from actors.core.store.view import Change
from actors.core.supervisor.supervisor_protocol import GpuWorkers
from actors.errors import NotFound
from actors.execution.agent import CardsWithheld, ClaimsAllowed, ClaimsForbidden, LookAtSlots
from actors.execution.pool_link import PoolOffered, StartedInPool
from actors.execution.scheduling.call_ordering import CallOrdering
from actors.execution.scheduling.claimer import Claimer
from actors.execution.scheduling.dispatcher import FOLLOWED_KINDS, Dispatcher
from actors.execution.scheduling.explainer import Explainer
from actors.execution.scheduling.lender import Lender
from actors.execution.scheduling.own_room import OwnRoom
from actors.execution.scheduling.placer import Placer
from actors.execution.scheduling.readiness import Readiness
from actors.execution.scheduling.room_maker import RoomMaker
from actors.execution.scheduling.rooms import PREEMPTION, Rooms
from actors.execution.servers import ServersLooked
from actors.execution.slot import CutOff, MachineStops, SlotFree
from actors.execution.supervisor_link import Unclaimed, Unreached, Wake
from actors.model.devices import NodeDevices
from actors.model.gpu import Card, GpuWorker
from actors.model.reports import Report, ReportAttempt
from actors.model.spec import JobSpec
from actors.model.wait import Wait
from actors.runtime import (
    After,
    Answered,
    Context,
    Effect,
    Effects,
    Fail,
    PassOn,
    Reply,
    Tell,
    handles,
)
from actors.runtime.messages.address import at_node
from actors.store.replica_messages import ExtendTxn, HandOver, SubmitTxn
from actors.store.store_actor import StoreActor

_LOOK_S: Final = 1.0  # between two plans for the whole queue, while GPU workers or waits exist


class CardsChanged(msgspec.Struct, frozen=True):
    """A measurement has found that this node's GPUs have changed."""


class DisksMeasured(msgspec.Struct, frozen=True):
    """The latest measurement of this node's disks."""

    disks: Disks


class AttemptsWait(msgspec.Struct, frozen=True):
    """All JavaScript attempts that lend their slots while they wait for a job or a broadcast."""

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
    """A timer: another node has missed its turn to claim, or a reservation or a wait has ended."""


def _decide_in(delay_s: float, key: str) -> Effect:
    return After(delay_s, _Turn(), key=key)


class Scheduler(StoreActor):
    """Claims work for one node.

    `total` is the node's capacity, and `offers` has the further slots that only one executor's jobs
    can use. There are `slots` slot actors, and `add_slot` starts another with the given number. The
    other functions read what the node's other actors know (see `assembly.py`).
    """

    # The API admits fewer requests than this, so they can't crowd out a slot's message.
    mailbox_limit = 100_000
    is_urgent = True
    grows = True  # claims need disk space, because an attempt writes a log and an output
    follows = FOLLOWED_KINDS

    def __init__(
        self,
        state: State,
        peers: Peers,
        *,
        total: NodeCapacity,
        offers: Mapping[str, Offer],
        add_slot: Callable[[int], object],
        cards: Callable[[], Iterable[Card]],
        free_port: Callable[[], int],
        server_uses: Callable[[], Mapping[str, ServerUse]],
        local_stops: Callable[[], LocalStops],
        slots: int = 0,
    ) -> None:
        super().__init__(state)
        self._node, now_ms = total.node, self._now_ms
        self._has_new_room = False  # an attempt has freed its room since the last decision

        # These parts hold what the scheduler knows.
        self._readiness = readiness = Readiness(local_stops)
        self._slots = table = SlotTable(slots, total.slots_total, offers, add_slot)
        self._waiting = waiting = WaitingWork(state, now_ms, claiming=table, lending=offers)
        self._own = own = OwnRoom(state, total, readiness, table, cards)
        self._rooms = rooms = Rooms(
            state, peers, own, table, waiting, server_uses, self.undecided, now_ms
        )
        self._calls = calls = CallOrdering(state, peers, table, waiting, rooms, now_ms)

        # These parts act on that knowledge.
        self._claimer = claimer = Claimer(
            state, self, readiness, table, waiting, rooms, calls, free_port, now_ms
        )
        self._room_maker = RoomMaker(self, table, waiting, rooms, claimer, now_ms)
        self._lender = Lender(state, table, waiting, rooms, claimer)
        self._placer = placer = Placer(
            state, table, waiting, rooms, calls, claimer, self.monotonic_ms, _decide_in
        )
        self._dispatcher = Dispatcher(
            state, own.node, readiness, table, waiting, rooms.remote, placer.turns, placer.vacancies
        )
        self.explainer = Explainer(state, readiness, table, waiting, rooms, now_ms)

    # -- the decision

    def decide(self, *, with_queue: bool = False) -> Iterator[Effect]:
        """Claim whatever can start now: make room, and then fill the free slots.

        With `with_queue`, also make room for ordinary waiting jobs, which is more expensive.
        """
        if self.next_is(Answered) and not with_queue:
            return  # a commit answers many claims at once, and the last response decides for all
        yield from self._update_queue()
        if self._should_claim():
            passing = yield from self._room_maker.preempt(with_queue=with_queue)
            yield from self._fill_free_slots(passing)
        else:
            yield from self._stand_by(with_queue=with_queue)

    def _fill_free_slots(self, passing: Sequence[Plan]) -> Iterator[Effect]:
        """Claim the queue's work. Borrowers of slots come before it, and `passing` jobs after."""
        yield from self._lender.lend()
        yield from self._placer.fill_free_slots()
        if self._waiting.awaited:
            yield from self._placer.start_awaited_servers()
        if passing:
            yield from self._room_maker.start_passing(passing)

    def _stand_by(self, *, with_queue: bool) -> Iterator[Effect]:
        """Preempt nothing, and claim only the calls without which a running job can't finish."""
        yield from self._room_maker.stand_by(with_queue=with_queue)
        if self._slots.reported_waits and self._lets_jobs_finish():
            yield from self._placer.start_awaited_calls()

    def _update_queue(self) -> Iterator[Effect]:
        """Apply the changes to the queue that no commit announces, such as the end of a wait."""
        if (bound_ms := self._waiting.revisit()) is not None:
            yield _decide_in(bound_ms / 1000, "bound")
        self._calls.update()
        if self._calls.order.deferred or self._calls.order.turns:
            yield _decide_in(_LOOK_S, "order")

    def _should_claim(self) -> bool:
        """Return whether any work waits for room, and this node takes work."""
        if self._readiness.obstacle:
            return False
        if not (len(self._waiting.backlog) or self._waiting.has_booked_room):
            return False
        return not (cordoned(self.view, self._node) or is_on_hold(self.view))

    def _lets_jobs_finish(self) -> bool:
        """Return whether only a cordon or a patient drain keeps this node from claiming."""
        if self._readiness.obstacle or is_on_hold(self.view) or not cordoned(self.view, self._node):
            return False
        return not drain_ends(self.view, self._node, self.clock.now_ms())

    @handles(_Turn)
    def turn(self, message: _Turn, context: Context) -> Effects:
        """Decide again: this node may now claim what other nodes have not."""
        return self.decide()

    # -- the feed, and the results of claims

    def rescan(self) -> Effects:
        """Read the pending work and the attempts from the state."""
        return self._dispatcher.rescan()

    def changed(self, change: Change) -> Effects:
        """Queue new work, and hand a new attempt to its slot."""
        return self._dispatcher.changed(change)

    def decided(self, entity: str, result: Result) -> Effects:
        """Free the slot of a claim that did not commit."""
        if not isinstance(result, Committed):
            self.refused(entity)
        return None

    def landed(self, entity: str) -> None:
        """Free the slot of a claim whose attempt was over before the feed showed it."""
        if entity in self._slots:  # otherwise the slot has passed from the claim to its attempt
            self.refused(entity)

    def refused(self, entity: str) -> None:
        """Free the slot of a claim, and queue its work again if that is still pending."""
        if entity != PREEMPTION:
            self._claimer.release(entity)

    # -- the slots

    @handles(SlotFree)
    def slot_free(self, message: SlotFree, context: Context) -> Effects:
        """Free a slot whose attempt has been cleaned up."""
        if message.attempt in self._slots:  # otherwise it was meant for a scheduler that crashed
            self._has_new_room |= message.attempt not in self._slots.ending
            self._slots.free(message.attempt)
        return self._use_new_room(SlotFree)

    def _use_new_room(self, kind: type) -> Iterator[Effect]:
        """Decide once for consecutive messages of a kind that frees room."""
        if self._has_new_room and not self.next_is(kind):
            self._has_new_room = False
            yield from self.decide()

    @handles(LookAtSlots)
    def look_at_slots(self, message: LookAtSlots, context: Context) -> Effects:
        """Have all slots check their attempts again, because a drain or a cordon has changed."""
        return self._dispatcher.look_at_all()

    # -- other actors' transactions

    @handles(ExtendTxn)
    def extend_txn(self, message: ExtendTxn, context: Context) -> Iterator[Effect]:
        """Claim the job that a transaction creates, or the next job if it ends an attempt.

        Only a single node does this. In a cluster, all nodes have to place work from the same view.
        """
        yield from self.read_feed()
        has_no_peers = not self._rooms.remote.others()
        self._has_new_room |= has_no_peers and self._slots.free_early(message.frees)
        may_claim = has_no_peers and not self._readiness.obstacle and self.has_read_feed
        claimed = self._claimer.claim_new(message.txn) if may_claim else None
        yield claimed or PassOn(addresses.REPLICA, SubmitTxn(message.txn, grows=message.grows))
        yield from self._use_new_room(ExtendTxn)

    @handles(HandOver)
    def handed_over(self, message: HandOver, context: Context) -> Iterator[Effect]:
        """Claim the job that follows a step, or pass the transaction on to the node that should."""
        yield from self.read_feed()
        node = self._placer.claimant_of(message, self._now_ms()) if self.has_read_feed else ""
        if node not in ("", self._node):
            placed = msgspec.structs.replace(message, is_placed=True, seen=self.view.revision)
            yield PassOn(at_node(node, addresses.SCHEDULER), placed)
            return
        may_claim = node and not self._readiness.obstacle
        claimed = self._claimer.claim_in_place_of(message.frees, message.txn) if may_claim else None
        yield claimed or PassOn(addresses.REPLICA, SubmitTxn(message.txn, grows=message.grows))

    # -- whether the node may claim

    @handles(ClaimsAllowed)
    def claims_allowed(self, message: ClaimsAllowed, context: Context) -> Iterator[Effect]:
        """Start claiming: the session is open, and the job supervisor agrees with the store.

        A dormant supervisor may exit, unless an earlier claim names it.
        """
        self._readiness.allow(message)
        if not message.supervisor:
            is_needed = any(e.executor == message.executor for e in self._slots.taken.values())
            yield Tell(addresses.supervisor(message.executor), Wake() if is_needed else Unclaimed())
        yield from self.decide()

    @handles(ClaimsForbidden)
    def claims_forbidden(self, message: ClaimsForbidden, context: Context) -> Effects:
        """Stop claiming until the next session, because no claim of an ended session commits."""
        self._readiness.forbid_all()
        return None

    @handles(Unreached)
    def unreached(self, message: Unreached, context: Context) -> Effects:
        """Stop claiming for an executor that can't start attempts, because they would be lost."""
        self._readiness.forbid(message.executor, message.condition)
        return None

    @handles(CutOff)
    def cut_off(self, message: CutOff, context: Context) -> Effects:
        """Note whether the node is cut off, and tell all slots."""
        self._readiness.is_cut_off = message.is_cut_off
        return [*self._dispatcher.tell_all(message), *self.decide()]

    @handles(MachineStops)
    def machine_stops(self, message: MachineStops, context: Context) -> Effects:
        """Stop claiming for good, and tell all slots."""
        self._readiness.is_shutting_down = True
        return self._dispatcher.tell_all(message)

    # -- capacity

    @handles(CardsChanged)
    def cards_changed(self, message: CardsChanged, context: Context) -> Effects:
        """Claim work that waited for a GPU, and have slots check whether they may keep theirs."""
        return [*self._dispatcher.look_at_gpu_holders(), *self.decide()]

    @handles(CardsWithheld)
    def cards_withheld(self, message: CardsWithheld, context: Context) -> Effects:
        """Count all GPUs as booked, or stop doing so."""
        self._own.are_cards_withheld = message.are_withheld
        return self.decide()

    @handles(NodeDevices)
    def devices_found(self, message: NodeDevices, context: Context) -> Effects:
        """Claim work that waited for a device."""
        before, self._own.devices = self._own.devices, message
        return self.decide() if message != before else None

    @handles(DisksMeasured)
    def disks_measured(self, message: DisksMeasured, context: Context) -> Effects:
        """Stop claiming while a disk is full, and resume when it has space again."""
        return self.decide() if self._own.measure_disks(message.disks) else None

    @handles(ServersLooked)
    def servers_looked(self, message: ServersLooked, context: Context) -> Iterator[Effect]:
        """Plan for the whole queue, which is too expensive to do after every change."""
        yield from self.read_feed()
        yield from self.decide(with_queue=True)
        if self._own.workers.listed:
            yield After(_LOOK_S, message, key="workers")

    @handles(GpuWorkers)
    def workers_reported(self, message: GpuWorkers, context: Context) -> Iterator[Effect]:
        """Note the node's GPU workers, and plan again if one has come, is leaving or has gone."""
        workers = self._own.workers
        before = {(worker.key, worker.is_leaving) for worker in workers.listed}
        workers.report(message.workers)
        if before != {(worker.key, worker.is_leaving) for worker in workers.listed}:
            yield from self.servers_looked(ServersLooked(), context)

    @handles(PoolOffered)
    def pool_offered(self, message: PoolOffered, context: Context) -> Iterator[Effect]:
        """Note a pool's limits and state. If this node has taken it over, adopt its attempts."""
        self._slots.offer_pool(message.pool, message.room)
        yield from self._dispatcher.adopt(message.pool, message.epoch)
        yield from self.decide()

    @handles(StartedInPool)
    def started_in_pool(self, message: StartedInPool, context: Context) -> Effects:
        """Claim more work for a pool, because fewer attempts are now waiting in it."""
        for attempt in message.attempts:
            self._slots.started(attempt)
        return None if self.next_is(StartedInPool) else self.decide()

    # -- attempts that wait for other jobs

    @handles(AttemptsWait)
    def attempts_wait(self, message: AttemptsWait, context: Context) -> Effects:
        """Claim work for the slots that waiting JavaScript attempts lend."""
        self._lender.scripts_wait(message.attempts)
        return self.decide()

    @handles(WaitsChanged)
    def waits_changed(self, message: WaitsChanged, context: Context) -> Iterator[Effect]:
        """Claim work for the slots that waiting functions lend, if their waits have changed."""
        if message.waits != self._slots.reported_waits:
            yield from self._lender.requests_wait(message.waits)
            yield from self.look_at_waits(_LookAtWaits(), context)

    @handles(_LookAtWaits)
    def look_at_waits(self, message: _LookAtWaits, context: Context) -> Iterator[Effect]:
        """Find jobs that may borrow a slot, which is too expensive to do after every change."""
        yield from self.read_feed()
        self._lender.look_for_borrowers()
        yield from self.decide()
        if self._slots.reported_waits:
            yield After(_LOOK_S, message, key="waits")

    @handles(StallFound)
    def stall_found(self, message: StallFound, context: Context) -> Effects:
        """Let fewer calls of these functions run at once, so that they don't stall again."""
        self._calls.cap(message.functions)
        return self.decide()

    # -- for users, and for the node's other actors

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Say who holds the slots, and why nothing more is being claimed."""
        skipped = self._placer.turns.silent(self.monotonic_ms())
        return [Reply(context.reply, self.explainer.report(skipped, message.limit))]

    @handles(ReportAttempt)
    def report_attempt(self, message: ReportAttempt, context: Context) -> Effects:
        """Pass the request to the attempt's slot, which may not be the one in its record."""
        if message.attempt not in self._slots:
            return [Fail(context.reply, NotFound("no slot holds this attempt"))]
        return [PassOn(addresses.slot(self._slots.slot_of(message.attempt)), Report())]

    @property
    def room(self) -> NodeRoom:
        """The node's total and free capacity."""
        return self._own.room()

    @property
    def rooms(self) -> list[NodeRoom]:
        """The total and free capacity of this node and of all other live nodes."""
        return self._rooms.everywhere()

    @property
    def gpu_workers(self) -> dict[GpuWorker, str]:
        """The node's GPU workers, each with the attempt or claim that uses it, or with ""."""
        return self._own.worker_calls

    @property
    def conditions(self) -> tuple[str, ...]:
        """The reasons why some jobs can't be claimed, for the node's heartbeats."""
        return self._readiness.conditions

    @property
    def session(self) -> int:
        """The revision of the session under which this process claims, or 0."""
        return self._readiness.session

    @property
    def has_attempts(self) -> bool:
        """Whether a slot is in use, and the node can tell the cluster how its attempt ends."""
        return self._slots.is_in_use and not self._readiness.is_cut_off

    @property
    def queue_depth(self) -> int:
        """The number of attempts that wait for a slot or a permit."""
        return len(self._waiting)

    @property
    def queued(self) -> Iterator[tuple[JobSpec, int]]:
        """A spec of each shape of request that waits for capacity, with its number of attempts."""
        return self._waiting.backlog.shapes()

    @property
    def samples(self) -> Iterator[tuple[str, JobSpec]]:
        """The id and the spec of each kind of job that waits for capacity or for files."""
        return self._waiting.samples()

    def kept_gpus(self, idle_s: Mapping[str, float]) -> Iterator[tuple[str, Txn]]:
        """Yield what to record of the work that waits for the GPUs of these actors."""
        queued = self._waiting.first_askers
        return record_kept_gpus(self.view, idle_s, queued, self._own.room, self._now_ms())

    def _now_ms(self) -> int:
        return self.clock.now_ms()
