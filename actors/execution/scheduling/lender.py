"""Lend the slots of waiting attempts to child jobs, ahead of the queue.

`actors/core/scheduling/lending.py` has the rules.
"""

from __future__ import annotations

from collections.abc import Iterator

from actors import addresses
from actors.core.placement import HeldBack, Slots, fits
from actors.core.scheduling.lending import borrowers
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.wait_graph import WaitGraph
from actors.core.scheduling.waiting import WaitingWork
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import WorkerWaits
from actors.execution.scheduling.claimer import Claimer
from actors.execution.scheduling.rooms import Rooms
from actors.model.wait import Wait
from actors.runtime import Effect, Tell


class Lender:
    """Notes in `slots` which attempts wait, and claims work for their slots."""

    def __init__(
        self, view: View, slots: SlotTable, waiting: WaitingWork, rooms: Rooms, claimer: Claimer
    ) -> None:
        self._view = view
        self._slots = slots
        self._waiting = waiting
        self._rooms = rooms
        self._claimer = claimer
        self._scripts = frozenset[str]()
        self._may_have_borrowers = False

    def scripts_wait(self, attempts: frozenset[str]) -> None:
        """Take the complete set of scripts that wait for a job or a broadcast."""
        self._scripts = attempts
        self._count_waiting_scripts()

    def requests_wait(self, waits: tuple[Wait, ...]) -> Iterator[Effect]:
        """Take the waits that the API sees, and report waiting functions to their supervisor."""
        known = {wait.attempt for wait in self._slots.reported_waits}
        self._slots.reported_waits = waits
        self._count_waiting_scripts()
        workers = {worker.call: worker.key for worker in self._rooms.own.workers.listed}
        for attempt in (wait.attempt for wait in waits if wait.function):
            if attempt in workers or attempt not in known:
                told = WorkerWaits(workers.get(attempt, ""), attempt)
                yield Tell(addresses.supervisor("python"), told)

    def look_for_borrowers(self) -> None:
        """Have `lend` search for the jobs that functions await, until it has found them all."""
        self._may_have_borrowers = bool(self._slots.reported_waits)

    def lend(self) -> Iterator[Effect]:
        """Claim work for the slots that scripts and functions have lent."""
        if self._slots.waiting:
            yield from self._lend_for_scripts()
        if self._may_have_borrowers:
            yield from self._lend_for_functions()

    def _count_waiting_scripts(self) -> None:
        """Only the API knows of a script that keeps asking for the state of its call."""
        polling = (wait.attempt for wait in self._slots.reported_waits if not wait.function)
        self._slots.waiting = self._scripts.union(polling)

    def _lend_for_scripts(self) -> Iterator[Effect]:
        """Claim the newest child jobs."""
        for entry in self._waiting.newest_children():
            if not (lenders := self._slots.lenders):
                return
            work = entry.job_id, entry.task_index
            if work not in self._waiting.backlog:
                continue
            if (spec := self._waiting.wanted(*work)).type in lenders:
                with_loan = self._rooms.open_here()._replace(own_slots={spec.type: Slots(1, 1)})
                if fits(spec, with_loan):
                    yield from self._claimer.claim(*work)

    def _lend_for_functions(self) -> Iterator[Effect]:
        """Claim the jobs for which functions wait."""
        if not self._slots.free_for(["python"]):
            return
        room = self._rooms.open_here()
        for child in borrowers(WaitGraph(self._view, self._rooms.everywhere()), room, self._slots):
            work = child.job_id, child.task_index
            asker = self._waiting.asker(child) if work in self._waiting.backlog else None
            if asker is not None and fits(asker.spec, room._replace(held_back=HeldBack())):
                yield from self._claimer.claim(*work)
                room = self._rooms.open_here()
            if room.capacity.slots_free <= 0:
                return
        self._may_have_borrowers = False
