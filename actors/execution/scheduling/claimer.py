"""Submit the scheduler's claims, and reserve a slot for each.

A slot stays reserved until the change feed shows the claim's result, so a node never holds more
attempts than slots. A claim also names its GPUs, and its share of them is reserved with the slot.

A single node takes two shortcuts (see `actors/core/job/claim.py`). It submits the next claim, for
another slot actor, right after the previous attempt's finish transaction, and the claim commits
only if that attempt is gone. It also claims a new job in the transaction that creates it,
unless a waiting job could start. A cluster does that only for the job that follows a step
(`actors/core/hand_over.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Final, Protocol

from actors import addresses
from actors.core import job
from actors.core.cluster.hold import is_on_hold
from actors.core.placement import NodeRoom, fits, shape_of
from actors.core.python.function_name import caller_of
from actors.core.scheduling.call_order import NO_ORDER
from actors.core.scheduling.room import taken_by
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.waiting import Asker, WaitingWork, record_of, spec_of
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.execution.scheduling.call_ordering import CallOrdering
from actors.execution.scheduling.readiness import Readiness
from actors.execution.scheduling.rooms import Rooms
from actors.execution.supervisor_link import Wake
from actors.model import keys
from actors.model.gpu import GpuGrant
from actors.model.job import Job, Task
from actors.model.keys import Key
from actors.model.spec import JobSpec
from actors.runtime import Effect, Tell

_WORK: Final[tuple[Key[Job | Task], ...]] = (keys.JOBS, keys.TASKS)


class Submitter(Protocol):
    """The methods of a `StoreActor` through which its parts submit transactions."""

    def undecided(self, entity: str) -> bool:
        """Return whether this entity has a pending transaction."""

    def submit(self, entity: str, txn: Txn | None) -> Iterator[Effect]:
        """Submit a transaction, unless it is None or this entity has one pending."""

    def submit_shared(self, entity: str, txn: Txn) -> Effect:
        """Submit the sender's transaction, extended by a decision."""


class Claimer:
    """Moves work from `waiting` to `slots`. `free_port` finds a port for a server."""

    def __init__(
        self,
        view: View,
        submitter: Submitter,
        readiness: Readiness,
        slots: SlotTable,
        waiting: WaitingWork,
        rooms: Rooms,
        calls: CallOrdering,
        free_port: Callable[[], int],
        now_ms: Callable[[], int],
    ) -> None:
        self._view = view
        self._submitter = submitter
        self._readiness = readiness
        self._slots = slots
        self._waiting = waiting
        self._rooms = rooms
        self._calls = calls
        self._free_port = free_port
        self._now_ms = now_ms

    def claim(self, job_id: str, index: int, placed: tuple[GpuGrant, ...] = ()) -> Iterator[Effect]:
        """Reserve a slot and submit the claim, or move the entry to the queue where it must wait.

        The claim takes the GPUs in `placed`. Work that was placed on another node takes any that
        fit.
        """
        spec = self._waiting.wanted(job_id, index)
        if self._calls.order.first and (first := self._awaited_instead_of(spec)):
            job_id, index, spec = first.work.job_id, first.work.task_index, first.spec
        if not self._readiness.allowed[spec.executor].supervisor:
            yield Tell(addresses.supervisor(spec.executor), Wake())
            return  # it keeps its place until claims for the new supervisor are allowed
        gpus: tuple[GpuGrant, ...] | None = ()
        if spec.local_gpu is not None:
            room = self._rooms.own.room() if placed else self._rooms.open_here()
            gpus = room.gpus_for(spec, {grant.uuid for grant in placed})
        if gpus is None:
            return  # what this node took over has them
        txn = self._transaction(self._view, job_id, index, spec, gpus)
        self._waiting.backlog.discard(job_id, index)
        self._waiting.blocked.discard(job_id, index)
        record = record_of(self._view, job_id, index)
        if isinstance(txn, job.Wait):
            if txn.reason in ("concurrency", "usual_node", "volume", "workspace"):
                self._waiting.update(record)
            else:
                self._waiting.withdraw(job_id, index)
            return  # anything else never starts again from this state: its end is asked for
        self._slots.take(self._slots.next_slot, record, taken_by(spec, gpus))
        if self._calls.order is not NO_ORDER:
            self._calls.update()
        yield from self._submitter.submit(record, txn)

    def claim_new(self, txn: Txn) -> Effect | None:
        """Reserve a slot for the job that a transaction creates, and submit both as one.

        Return None if the job has to go through the queue.
        """
        job_id = job.only_new_job(txn)
        record = keys.job(job_id)
        if not job_id or self._submitter.undecided(record) or self._view.get(record) is not None:
            return None
        after = ViewAfter(self._view, txn)
        spec = spec_of(after, job_id)
        if not self._may_skip_queue(spec):
            return None
        claim = self._transaction(after, job_id, 0, spec)
        both = None if isinstance(claim, job.Wait) else after.extend(claim)
        if both is None:
            return None
        self._slots.take(self._slots.next_slot, record, taken_by(spec, ()))
        return self._submitter.submit_shared(record, both)

    def claim_in_place_of(self, attempt: str, txn: Txn) -> Effect | None:
        """Claim the new job of a transaction. Only this claim may take the attempt's room."""
        is_freed = self._slots.free_early(attempt)
        claimed = self.claim_new(txn)
        if is_freed and claimed is None:
            self._slots.take_back(lambda ending: ending == attempt)
        return claimed

    def release(self, record: str) -> None:
        """Free the slot of a claim; its record waits again if it is still pending.

        A finish before it may have failed: the next claim waits until that attempt is gone.
        """
        self._slots.take_back(self._view.get)
        self._slots.free(record)
        assert keys.is_under(record, _WORK), "only jobs and tasks are claimed"
        self._waiting.update(record)

    def _awaited_instead_of(self, spec: JobSpec) -> Asker | None:
        """Return the awaited call that takes the turn of another call of its function."""
        first = self._calls.order.first.get(caller_of(spec))
        asker = self._waiting.listed_asker(first) if first is not None else None
        return asker if asker and shape_of(asker.spec) == shape_of(spec) else None

    def _may_skip_queue(self, new: JobSpec) -> bool:
        """Return whether a new job can start here at once, without overtaking any other."""
        if not job.can_claim_with_accept(new):
            return False
        caps = self._calls.order.turns
        if caps and any(caller_of(new) in cap.functions for cap in caps):
            return False
        if not self._slots.free_for([new.type]) or is_on_hold(self._view):
            return False
        room = self._rooms.open_here()
        if not fits(new, room) or (len(self._waiting.backlog) and self._has_rival(new, room)):
            return False
        return bool(self._readiness.allowed[new.executor].supervisor)

    def _has_rival(self, new: JobSpec, room: NodeRoom) -> bool:
        """Return whether waiting work could start here now, or may keep room that a job needs."""
        fitting = self._waiting.backlog.fitting(partial(fits, room=room), self._now_ms())
        specs = (self._waiting.wanted(entry.job_id, entry.task_index) for entry in fitting)
        return any(new.resources.kinds or fits(spec, room) for spec in specs)

    def _transaction(
        self, view: View, job_id: str, index: int, spec: JobSpec, gpus: tuple[GpuGrant, ...] = ()
    ) -> Txn | job.Wait:
        """Return the claim for the first slot actor that is free."""
        allowed, pool = self._readiness.allowed[spec.executor], spec.placement.pool or ""
        return job.claim(
            view,
            job_id,
            index,
            node=self._rooms.own.node,
            session_revision=allowed.session,
            slot=self._slots.next_slot,
            supervisor=allowed.supervisor,
            gpus=gpus,
            behind=sorted(self._slots.ending),
            pool=pool,
            epoch=self._readiness.epochs.get(pool, 0),
            free_port=self._free_port,
            now_ms=self._now_ms(),
        )
