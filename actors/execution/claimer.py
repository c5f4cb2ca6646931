"""The part of the scheduler that submits claims, and reserves a slot for each.

A slot stays reserved until the change feed shows the claim's result, so a node never holds more
attempts than slots. A claim also names its GPUs, and its share of them is reserved with the slot.

A single node takes two shortcuts (see `actors/core/job/claim.py`). It submits the next claim, for
another slot actor, right after the previous attempt's finish transaction, and the claim commits
only if that attempt is gone. It also claims a new job in the transaction that creates it,
unless a waiting job could start. A cluster does that only for the job that follows a step
(`actors/core/hand_over.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Final

import msgspec

from actors import addresses
from actors.core import hand_over, job
from actors.core.cluster.hold import is_on_hold
from actors.core.cluster.peers import Peers
from actors.core.job.outages.local_stops import LocalStops
from actors.core.placement import (
    NodeCapacity,
    NodeRoom,
    Offer,
    fits,
    shape_of,
)
from actors.core.python.function_name import caller_of
from actors.core.scheduling.call_order import NO_ORDER
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.tenancy import Booking, ServerUse
from actors.core.scheduling.waiting import Asker, record_of, spec_of
from actors.core.store.extension import ViewAfter
from actors.core.store.state import State
from actors.core.store.txn import Committed, Result, Txn
from actors.core.store.view import View
from actors.execution.room_keeper import RoomKeeper
from actors.execution.slot_keeper import taken_by
from actors.execution.supervisor_link import Wake
from actors.model import keys
from actors.model.gpu import Card, GpuGrant
from actors.model.job import Job, Task
from actors.model.keys import Key
from actors.model.spec import JobSpec
from actors.runtime import Context, Effect, Effects, PassOn, Tell, handles
from actors.runtime.messages.address import at_node
from actors.store.replica_messages import ExtendTxn, HandOver, SubmitTxn

_WORK: Final[tuple[Key[Job | Task], ...]] = (keys.JOBS, keys.TASKS)
PREEMPTION: Final = "preemption"  # the entity of every change to a reservation


class Claimer(RoomKeeper):
    """The node has `total`, and the slots that executors offer beside it.

    There are `slots` slot actors, and `add_slot` starts another with the given number.
    `free_port` finds a port for a server.
    """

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
        server_uses: Callable[[], Mapping[str, ServerUse]] = dict,
        local_stops: Callable[[], LocalStops] = LocalStops,
    ) -> None:
        held = SlotTable(slots, total.slots_total, offers, add_slot)
        super().__init__(
            state, peers, total, held, cards=cards, server_uses=server_uses, local_stops=local_stops
        )
        self._free_port = free_port
        self._about_to_reserve: Mapping[str, Booking] = {}

    @property
    def _open_room(self) -> NodeRoom:
        """The free capacity that is neither reserved nor lent."""
        if self.undecided(PREEMPTION):
            return self._tenancy().open_room(list(self._about_to_reserve.values()))
        return self._tenancy().open_room() if self._waiting.has_booked_room else self.room

    def _claim(
        self, job_id: str, index: int, placed: tuple[GpuGrant, ...] = ()
    ) -> Iterator[Effect]:
        """Reserve a slot and submit the claim, or move the entry to the queue where it must wait.

        The claim takes the GPUs in `placed`. Work that was placed on another node takes any that
        fit.
        """
        spec = self._waiting.wanted(job_id, index)
        if self._order.first and (first := self._in_place_of(spec)):
            job_id, index, spec = first.work.job_id, first.work.task_index, first.spec
        if not self._claim_as[spec.executor].supervisor:
            yield Tell(addresses.supervisor(spec.executor), Wake())
            return  # it keeps its place until claims for the new supervisor are allowed
        gpus: tuple[GpuGrant, ...] | None = ()
        if spec.local_gpu is not None:
            room = self.room if placed else self._open_room
            gpus = room.gpus_for(spec, {grant.uuid for grant in placed})
        if gpus is None:
            return  # what this node took over has them
        txn = self._claim_in(self.view, job_id, index, spec, gpus)
        self._waiting.backlog.discard(job_id, index)
        self._waiting.blocked.discard(job_id, index)
        record = record_of(self.view, job_id, index)
        if isinstance(txn, job.Wait):
            if txn.reason in ("concurrency", "usual_node", "workspace"):
                self._waiting.update(record)
            else:
                self._waiting.withdraw(job_id, index)
            return  # anything else never starts again from this state: its end is asked for
        self._held.take(self._held.next_slot, record, taken_by(spec, gpus))
        if self._order is not NO_ORDER:
            self._order_calls()
        yield from self.submit(record, txn)

    def _in_place_of(self, spec: JobSpec) -> Asker | None:
        """Return the awaited call that takes the turn of another call of its function."""
        first = self._order.first.get(caller_of(spec))
        asker = self._waiting.listed_asker(first) if first is not None else None
        return asker if asker and shape_of(asker.spec) == shape_of(spec) else None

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

    @handles(HandOver)
    def handed_over(self, message: HandOver, context: Context) -> Iterator[Effect]:
        """Claim the job that follows a step, or pass the transaction on to the node that should."""
        yield from self.read_feed()
        txn, node = message.txn, self._claimant_of(message)
        if node not in ("", self._node):
            placed = msgspec.structs.replace(message, is_placed=True, seen=self.view.revision)
            yield PassOn(at_node(node, addresses.SCHEDULER), placed)
            return
        claimed = self._claim_in_place_of(message.frees, txn) if node and self._may_claim else None
        yield claimed or PassOn(addresses.REPLICA, SubmitTxn(txn, grows=message.grows))

    def _claimant_of(self, message: HandOver) -> str:
        """Return the node that should add a claim to a hand-over, or ""."""
        view, txn = self.view, message.txn
        if self._cursor != view.revision or not hand_over.may_extend(view, txn, message.seen):
            return ""
        new = hand_over.next_job(view, txn, self._waiting, self.clock.now_ms())
        if new is None:
            return ""
        gone = hand_over.ended_attempts(txn)
        return self._node if message.is_placed else self._best_node(new, gone)

    def _claim_in_place_of(self, attempt: str, txn: Txn) -> Effect | None:
        """Claim the new job of a transaction. Only this claim may take the attempt's room."""
        is_freed = self._held.free_early(attempt)
        claimed = self._claim_new(txn)
        if is_freed and claimed is None:
            self._held.take_back(lambda ending: ending == attempt)
        return claimed

    def _claim_new(self, txn: Txn) -> Effect | None:
        """Reserve a slot for the job that a transaction makes, and submit both as one."""
        job_id = job.only_new_job(txn)
        record = keys.job(job_id)
        if not job_id or self.undecided(record) or self.view.get(record) is not None:
            return None
        after = ViewAfter(self.view, txn)
        spec = spec_of(after, job_id)
        if not job.can_claim_with_accept(spec):
            return None
        if self._order.turns and any(caller_of(spec) in e.functions for e in self._order.turns):
            return None
        if not self._held.free_for([spec.type]) or is_on_hold(self.view):
            return None
        room = self._open_room
        if not fits(spec, room) or (len(self._waiting.backlog) and self._has_rival(spec, room)):
            return None
        if not self._claim_as[spec.executor].supervisor:
            return None
        claim = self._claim_in(after, job_id, 0, spec)
        both = None if isinstance(claim, job.Wait) else after.extend(claim)
        if both is None:
            return None
        self._held.take(self._held.next_slot, record, taken_by(spec, ()))
        return self.submit_shared(record, both)

    def _has_rival(self, new: JobSpec, room: NodeRoom) -> bool:
        """Return whether waiting work could start here now, or may keep room that a job needs."""
        fitting = self._waiting.backlog.fitting(partial(fits, room=room), self.clock.now_ms())
        specs = (self._waiting.wanted(each.job_id, each.task_index) for each in fitting)
        return any(new.resources.kinds or fits(spec, room) for spec in specs)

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
        if entity == PREEMPTION:
            return
        self._held.take_back(self.view.get)
        self._held.free(entity)
        assert keys.is_under(entity, _WORK), "all other transactions are claims"
        self._waiting.update(entity)

    def _spec(self, job_id: str) -> JobSpec:
        return spec_of(self.view, job_id)
