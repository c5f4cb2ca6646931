"""A node's scheduler, which claims pending work for the node's free slots.

Every scheduler sees all pending work in the change feed, computes a placement across all nodes, and
claims the work placed on its own node. It claims work placed on another node only if that node
doesn't. If two nodes claim the same work, the store gives one of them a conflict. A slot stays
reserved until the change feed shows the claim's result, so a node never holds more attempts than
slots (I-k in `docs/internals/job-lifecycle.md`). A claim also names its GPUs, and its share of them
is reserved with the slot.

A single node takes two shortcuts (see `actors/core/job/claim.py`). It submits the next claim, for
another slot actor, right after the previous attempt's finish transaction, and the claim commits
only if that attempt is gone (C6). It also claims a new job in the transaction that creates it,
unless a waiting job could start (C7).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import partial
from typing import Final

import msgspec

from actors import addresses
from actors.core import job
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.cluster.lacked_sets import LackedSets
from actors.core.cluster.peers import Peers
from actors.core.gpu.admission import beside, choose
from actors.core.job.local_stops import LocalStops
from actors.core.job.permits import hash_of, in_use
from actors.core.placement import (
    NodeCapacity,
    NodeRoom,
    Offer,
    Placed,
    Shape,
    Slots,
    fits,
    place,
)
from actors.core.scheduling.pending import Pending
from actors.core.scheduling.preemption import Reserved, next_preemption, reserved_on, unreserved
from actors.core.scheduling.room import Taken, cordoned, room_beside
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.waiting import record_of, spec_of, work_of
from actors.core.storage.disk_users import Disks
from actors.core.store.extension import ViewAfter
from actors.core.store.state import State
from actors.core.store.txn import Committed, Result, Txn
from actors.core.store.view import View
from actors.execution.agent import CardsWithheld, ClaimsAllowed, ClaimsForbidden
from actors.execution.slot import Look
from actors.execution.slot_keeper import SlotKeeper, taken_by
from actors.execution.supervisor_link import Unreached, Wake
from actors.model import keys
from actors.model.devices import NodeDevices
from actors.model.gpu import Card, GpuGrant
from actors.model.job import Job, Task
from actors.model.keys import Key
from actors.model.spec import Concurrency, JobSpec
from actors.runtime import After, Answered, Context, Effect, Effects, PassOn, Tell, handles
from actors.store.replica_messages import ExtendTxn, SubmitTxn

_SERVERS_S: Final = 1.0
_WORK: Final[tuple[Key[Job | Task], ...]] = (keys.JOBS, keys.TASKS)
_PREEMPTION: Final = "preemption"  # the entity of every change to a reservation


class CardsChanged(msgspec.Struct, frozen=True):
    """A measurement has found that this node's GPUs have changed."""


class DisksMeasured(msgspec.Struct, frozen=True):
    """The latest measurement of this node's disks."""

    disks: Disks


class AttemptsWait(msgspec.Struct, frozen=True):
    """The complete set of attempts that lend their slots while they wait for a job or broadcast."""

    attempts: frozenset[str]


class _Turn(msgspec.Struct, frozen=True):
    """A timer: other nodes' turn to claim has passed, or a job's reservation has ended."""


class Scheduler(SlotKeeper):
    """One per node. The node has `total`, and the slots that executors offer beside it.

    There are `slots` slot actors, and `add_slot` starts another with the given number. `cards`
    returns the node's cards as they were measured last. `free_port` finds a port for a server.
    """

    mailbox_limit = 100_000  # more than the doors let wait: what a slot tells must not be dropped

    is_urgent = True
    grows = True  # an attempt writes a log and an output

    def __init__(
        self,
        state: State,
        peers: Peers,
        *,
        total: NodeCapacity,
        slots: int = 0,
        add_slot: Callable[[int], object] = int,
        offers: Mapping[str, Offer] = {},
        cards: Callable[[], Iterable[Card]] = tuple,
        free_port: Callable[[], int] = int,
        idle_servers: Callable[[], Collection[str]] = tuple,
        local_stops: Callable[[], LocalStops] = LocalStops,
    ) -> None:
        super().__init__(
            state, peers, total.node, SlotTable(slots, total.slots_total, offers, add_slot)
        )
        self._total = total
        self._cards = cards
        self._free_port = free_port
        self._idle_servers = idle_servers
        self._local_stops = local_stops
        self._are_cards_withheld = False
        self._claim_as: dict[str, ClaimsAllowed] = {}  # by executor
        self._conditions: dict[str, str] = {}  # by executor: why it can start nothing
        self._disk_conditions: dict[str, str] = {}
        self._devices = NodeDevices()
        self._about_to_reserve: Mapping[str, Reserved] = {}

    # -- capacity

    @property
    def room(self) -> NodeRoom:
        """The node's total and free capacity."""
        return self._room_beside(self._held.taken.values())

    @property
    def _open_room(self) -> NodeRoom:
        """The free capacity that no job has reserved."""
        if not self._waiting.may_reserve:
            return self.room
        reserved = reserved_on(self.view, self._waiting, self._node, self.clock.now_ms())
        if self.undecided(_PREEMPTION):
            reserved |= self._about_to_reserve
        return unreserved(self.room, reserved.values())

    def room_without(self, attempts: Collection[str]) -> NodeRoom:
        """Return the node's capacity as it would be if these attempts were gone."""
        held = self._held.taken.items()
        return self._room_beside([taken for key, taken in held if key not in attempts])

    def _room_beside(self, taken: Collection[Taken]) -> NodeRoom:
        total = self._total._replace(
            executors=frozenset(self._claim_as) or self._total.executors,
            cordoned=cordoned(self.view, self._node),
            ready=self._may_claim,
        )
        held, lacked = self._held, LackedSets(self.view, self._node)
        room = room_beside(
            total, self._cards(), taken, held.offers, held.pools, self._disk_conditions, lacked
        )
        if self._devices.listed:
            room = room._replace(devices=self._devices)
        if not self._are_cards_withheld:
            return room
        whole = [GpuGrant(each.card.uuid, 0, exclusive=True) for each in room.cards]
        return room._replace(cards=beside(room.cards, whole))

    def may_claim_for(self, executor: str) -> bool:
        """Return whether the claims of an executor are allowed."""
        return executor in self._claim_as

    @property
    def conditions(self) -> tuple[str, ...]:
        """The reasons why some jobs can't be claimed, for the node's heartbeats."""
        return tuple(self._conditions.values())

    @property
    def _may_claim(self) -> bool:
        must_wait = self._is_cut_off or self._machine_stops or self._local_stops().cancels
        return bool(self._claim_as) and not must_wait

    @property
    def rooms(self) -> list[NodeRoom]:
        """The total and free capacity of this node and of all other live nodes."""
        return [self.room, *self._room.others()]

    # -- claiming

    @handles(ClaimsAllowed)
    def claims_allowed(self, message: ClaimsAllowed, context: Context) -> Effects:
        """Start claiming: the session is open, and the job supervisor agrees with the store."""
        self._claim_as[message.executor] = message
        self._conditions.pop(message.executor, None)
        return self.decide()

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

    def decide(self) -> Iterator[Effect]:
        """Claim the next work of this node for each free slot."""
        if self.next_is(Answered):
            return  # a commit answers many claims at once, and the last response decides for all
        if (bound_ms := self._waiting.unbind()) is not None:
            yield After(bound_ms / 1000, _Turn(), key="bound")
        backlog = self._waiting.backlog
        if not self._may_claim or not len(backlog) or cordoned(self.view, self._node):
            return
        if self._waiting.may_reserve:
            yield from self._preempt()
        if self._held.waiting:
            yield from self._lend()
        if free := self._held.free_for(backlog.executors):
            yield from self._fill(free)
        for entry in list(self._waiting.awaited.values()):
            if self._waiting.can_start(entry, self._open_room):
                yield from self._claim(entry, ())

    def _preempt(self) -> Iterator[Effect]:
        """Claim the work whose reserved room has become free, and make room for more."""
        for work, entry in self._waiting.reserving(self._node):
            if work.record.reservation is not None and self._waiting.can_start(entry, self.room):
                yield from self._claim(entry, work.record.reservation.gpus)
        if self.undecided(_PREEMPTION):
            return
        if idle_servers := self._idle_servers():  # a request may keep them from making room
            yield After(_SERVERS_S, _Turn(), key="servers")
        found = next_preemption(
            self.view,
            self._waiting,
            node=self._node,
            holders=self._held.taken,
            idle_servers=idle_servers,
            room_without=self.room_without,
            others=self._room.takers(),
            now_ms=self.clock.now_ms(),
        )
        if found is not None:
            self._about_to_reserve = found.reserved
            yield from self.submit(_PREEMPTION, found.txn)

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
            mine, next_ms = self._turns.of(self._within_permits(placed), now_ms)
            gpus = {(e.job_id, e.task_index): e.gpus for e in placed if e.nodes[0] == self._node}
            for work in mine:
                # What was taken over may have the room that was meant for one behind it.
                if not others or fits(self._waiting.wanted(*work), self._open_room):
                    yield from self._claim(looked[work], gpus.get(work, ()))
            keeping = list(filter(None, map(self._waiting.keeps_for_ms, looked.values())))
            free = self._held.free_for(backlog.executors)
        if next_ms is not None:
            yield After((next_ms - now_ms) / 1000, _Turn(), key="turn")
        if keeping:
            yield After(min(keeping) / 1000, _Turn(), key="kept")

    @handles(AttemptsWait)
    def attempts_wait(self, message: AttemptsWait, context: Context) -> Effects:
        """Claim for the slots that are lent now."""
        self._held.waiting = message.attempts
        return self.decide()

    def _lend(self) -> Iterator[Effect]:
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
                    yield from self._claim(entry, ())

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
                yield from spec.noun.concurrency
            elif (taken.gpus or taken.resources.kinds) and self.view.get(key) is None:
                yield from (limit for limit in spec.noun.concurrency if not limit.per_ms)
        reserving = set(self._about_to_reserve if self.undecided(_PREEMPTION) else ())
        for node in (self._node, *(room.node for room in self._room.takers())):
            reserving.update(work.key for work, _ in self._waiting.reserving(node))
        for work in set(map(work_of, reserving)) - {(e.job_id, e.task_index) for e in placed}:
            if work in self._waiting.backlog:
                yield from self._spec(work[0]).concurrency

    def _claim(self, entry: Pending, placed: tuple[GpuGrant, ...]) -> Iterator[Effect]:
        """Reserve a slot and submit the claim, or move the entry to the queue where it must wait.

        The claim takes the GPUs in `placed`. Work that was placed on another node takes any that
        fit.
        """
        spec = self._waiting.wanted(entry.job_id, entry.task_index)
        if not self._claim_as[spec.executor].supervisor:
            yield Tell(addresses.supervisor(spec.executor), Wake())
            return  # it keeps its place until claims for the new supervisor are allowed
        gpus: tuple[GpuGrant, ...] | None = ()
        if (asked := spec.local_gpu) is not None:
            on = {grant.uuid for grant in placed}
            cards = [card for card in self.room.cards if card.card.uuid in on]
            gpus = choose(asked, cards if on else self._open_room.cards)
        if gpus is None:
            return  # what this node took over has them
        txn = self._claim_in(self.view, entry.job_id, entry.task_index, spec, gpus)
        self._waiting.backlog.discard(entry.job_id, entry.task_index)
        if isinstance(txn, job.Wait):
            if txn.reason == "concurrency":
                self._waiting.set_aside(entry)
            else:
                self._waiting.withdraw(entry.job_id, entry.task_index)
            return  # anything else never starts again from this state: its end is asked for
        record = record_of(self.view, entry.job_id, entry.task_index)
        self._held.take(self._held.next_slot, record, taken_by(spec, gpus))
        yield from self.submit(record, txn)

    def _claim_in(
        self, view: View, job_id: str, index: int, spec: JobSpec, gpus: tuple[GpuGrant, ...] = ()
    ) -> Txn | job.Wait:
        """Return the claim for the first slot actor that is free."""
        claim_as, pool = self._claim_as[spec.executor], spec.placement.pool or ""
        return job.claim(
            view,
            job_id,
            index,
            node=self._node,
            session_revision=claim_as.session,
            slot=self._held.next_slot,
            supervisor=claim_as.supervisor,
            gpus=gpus,
            behind=sorted(self._held.ending),
            pool=pool,
            epoch=self._epochs.get(pool, 0),
            free_port=self._free_port,
            can_set_timeout="set_timeout" in claim_as.can,
            now_ms=self.clock.now_ms(),
        )

    # -- transactions of others

    @handles(ExtendTxn)
    def extend_txn(self, message: ExtendTxn, context: Context) -> Iterator[Effect]:
        """Add a claim of the job that a transaction creates, or claim behind the attempt it ends.

        Only a single node does this. In a cluster, all nodes have to place work from the same view.
        """
        yield from self.read_feed()
        has_no_peers = not self._room.others()
        self._has_new_room |= has_no_peers and self._held.free_early(message.frees)
        may_claim = has_no_peers and self._may_claim and self._cursor == self.view.revision
        claimed = self._claim_new(message.txn) if may_claim else None
        yield claimed or PassOn(addresses.REPLICA, SubmitTxn(message.txn, grows=message.grows))
        yield from self._use_new_room(ExtendTxn)

    def _claim_new(self, txn: Txn) -> Effect | None:
        """Reserve a slot for the job that a transaction makes, and submit both as one (C7)."""
        job_id = job.only_new_job(txn)
        record = keys.job(job_id)
        if not job_id or self.undecided(record) or self.view.get(record) is not None:
            return None
        after = ViewAfter(self.view, txn)
        spec = spec_of(after, job_id)
        if spec.fanned_out or spec.concurrency or spec.gpu or spec.placement.pool:
            return None
        if not self._held.free_for([spec.type]):
            return None
        room = self._open_room
        if not fits(spec, room) or (len(self._waiting.backlog) and self._has_work_that_fits(room)):
            return None
        if not self._claim_as[spec.executor].supervisor:
            return None
        claim = self._claim_in(after, job_id, 0, spec)
        both = None if isinstance(claim, job.Wait) else after.extend(claim)
        if both is None:
            return None
        self._held.take(self._held.next_slot, record, taken_by(spec, ()))
        return self.submit_shared(record, both)

    def _has_work_that_fits(self, room: NodeRoom) -> bool:
        """Return whether something that waits could start here now, or may keep room."""
        fitting = self._waiting.backlog.fitting(partial(fits, room=room), self.clock.now_ms())
        return next(fitting, None) is not None

    # -- results of claims

    def decided(self, entity: str, result: Result) -> Effects:
        """Free the slot of a claim that did not commit."""
        if not isinstance(result, Committed):
            self.refused(entity)
        return None

    def landed(self, entity: str) -> None:
        """Free the slot of a claim whose attempt was over before the feed showed it."""
        if entity in self._held:  # else the attempt has it
            self.refused(entity)

    def refused(self, entity: str) -> None:
        """Free the slot of a claim; its record waits again if it is still pending.

        A finish before it may have failed: the next claim waits until that attempt is gone.
        """
        if entity == _PREEMPTION:
            return
        self._held.take_back(self.view.get)
        self._held.free(entity)
        assert keys.is_under(entity, _WORK), "all other transactions are claims"
        self._waiting.update(entity)

    def _spec(self, job_id: str) -> JobSpec:
        return spec_of(self.view, job_id)
