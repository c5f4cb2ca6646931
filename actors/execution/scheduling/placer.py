"""Place the queue on all nodes, and claim this node's share.

Every node computes the same placement from the same view. A node claims work that is placed on
another node only after that node has missed its turn.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator

from actors.core import hand_over
from actors.core.job.waiting.permits import hash_of, in_use
from actors.core.placement import Candidate, NodeRoom, Placed, Shape, fits, place
from actors.core.scheduling.cordoned_calls import awaited_work, has_other_node
from actors.core.scheduling.pending import Pending
from actors.core.scheduling.room import ClaimTurns
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.vacancies import Vacancies
from actors.core.scheduling.waiting import WaitingWork, spec_of, work_of
from actors.core.store.view import View
from actors.execution.scheduling.call_ordering import CallOrdering
from actors.execution.scheduling.claimer import Claimer
from actors.execution.scheduling.rooms import Rooms
from actors.model import keys
from actors.model.spec import Concurrency, JobSpec
from actors.runtime import Effect
from actors.store.replica_messages import HandOver


class Placer:
    """`decide_in` returns a timer for the next decision, given its delay in seconds and its key."""

    def __init__(
        self,
        view: View,
        slots: SlotTable,
        waiting: WaitingWork,
        rooms: Rooms,
        calls: CallOrdering,
        claimer: Claimer,
        monotonic_ms: Callable[[], int],
        decide_in: Callable[[float, str], Effect],
    ) -> None:
        self.turns = ClaimTurns(rooms.own.node)
        self.vacancies = Vacancies()
        self._view = view
        self._node = rooms.own.node
        self._slots = slots
        self._waiting = waiting
        self._rooms = rooms
        self._calls = calls
        self._claimer = claimer
        self._monotonic_ms = monotonic_ms
        self._decide_in = decide_in

    def fill_free_slots(self) -> Iterator[Effect]:
        """Claim the work that is placed on this node, until the slots or the work run out."""
        waiting, backlog = self._waiting, self._waiting.backlog
        if not (free := self._slots.free_for(backlog.executors)):
            return
        now_ms = self._monotonic_ms()
        others = self.turns.speaking(self._rooms.remote.takers(), now_ms)
        next_ms, length, keeping = None, -1, list[int]()
        while free and len(backlog) != length:
            length = len(backlog)
            looked: dict[tuple[str, int], Pending] = {}
            placed = self._place(free, others, looked)
            allowed = self._within_permits(self._calls.order.within_caps(self._view, placed))
            mine, next_ms = self.turns.of(allowed, now_ms)
            gpus = {(e.job_id, e.task_index): e.gpus for e in placed if e.nodes[0] == self._node}
            for work in mine:
                # What was taken over may have the room that was meant for one behind it.
                if not others or fits(waiting.wanted(*work), self._rooms.open_here()):
                    yield from self._claimer.claim(*work, gpus.get(work, ()))
            keeping = list(filter(None, map(waiting.keeps_for_ms, looked.values())))
            free = self._slots.free_for(backlog.executors)
        if next_ms is not None:
            yield self._decide_in((next_ms - now_ms) / 1000, "turn")
        if keeping:
            yield self._decide_in(min(keeping) / 1000, "kept")

    def start_awaited_servers(self) -> Iterator[Effect]:
        """Claim the awaited servers that fit here. They need no slot."""
        for entry in list(self._waiting.awaited.values()):
            if self._waiting.can_start(entry, self._rooms.open_here()):
                yield from self._claimer.claim(entry.job_id, entry.task_index)

    def start_awaited_calls(self) -> Iterator[Effect]:
        """On a cordoned node, claim what its attempts wait for and no other node would start."""
        for work in awaited_work(self._view, self._slots.waits):
            room = self._rooms.open_here()
            if not room.open_slots:
                return
            room = room._replace(capacity=room.capacity._replace(cordoned=False))
            asker = self._waiting.listed_asker(work)
            if asker and fits(asker.spec, room) and not has_other_node(self._view, asker.spec):
                yield from self._claimer.claim(work.job_id, work.task_index)

    def claimant_of(self, message: HandOver, now_ms: int) -> str:
        """Return the node that should add a claim to a hand-over, or ""."""
        if not hand_over.may_extend(self._view, message.txn, message.seen):
            return ""
        new = hand_over.next_job(self._view, message.txn, self._waiting, now_ms)
        if new is None:
            return ""
        gone = hand_over.ended_attempts(message.txn)
        return self._node if message.is_placed else self._best_node(new, gone)

    def _best_node(self, new: Candidate, gone: Collection[str]) -> str:
        """Return the node on which a job would be placed once these attempts are gone, or ""."""
        others = self.turns.speaking(self._rooms.remote.others(gone), self._monotonic_ms())
        placed = place([new], [self._rooms.own.room(without=gone), *others], 1)
        return placed[0].nodes[0] if placed else ""

    def _place(
        self, free: int, others: list[NodeRoom], looked: dict[tuple[str, int], Pending]
    ) -> list[Placed]:
        """Place the head of the queue here and on the `others`. Add its entries to `looked`."""
        nodes = [self._rooms.open_here(), *others]
        limit = free + sum(room.open_slots for room in others)
        full, hopeless = list[Pending](), set[Shape]()
        candidates = self._waiting.candidates(nodes, looked, full, hopeless)
        placed = place(candidates, nodes, limit, hopeless)
        if others:
            placed = self.vacancies.in_order(placed, self._spec, hopeless)
        for entry in full:
            self._waiting.set_aside(entry)
        return placed

    def _within_permits(self, placed: list[Placed]) -> list[Placed]:
        """Leave out work whose permit is promised, or goes to work placed before it."""
        if not any(self._spec(found.job_id).concurrency for found in placed):
            return placed
        within = []
        taken = Counter(map(hash_of, self._promised_permits(placed)))
        for found in placed:
            wanted = self._spec(found.job_id).concurrency
            if all(in_use(self._view, each) + taken[hash_of(each)] < each.max for each in wanted):
                taken.update(set(map(hash_of, wanted)))
                within.append(found)
        return within

    def _promised_permits(self, placed: list[Placed]) -> Iterator[Concurrency]:
        """Yield a limit for each permit that is free in the view, but not for the `placed` work.

        It goes to a claim under way, or to work for which others are being interrupted. And a
        finished attempt passes its permit on together with its room, which the next job may need.
        """
        for key, taken in self._slots.taken.items():
            if (spec := self._view.get(keys.spec(work_of(key)[0]))) is None:
                continue  # the job is being created, or has been deleted
            if keys.kind(key) != "attempt":
                yield from spec.record.concurrency
            elif (taken.gpus or taken.resources.kinds) and self._view.get(key) is None:
                yield from (limit for limit in spec.record.concurrency if not limit.per_ms)
        reserving = set(map(work_of, self._rooms.reserving()))
        for work in reserving - {(found.job_id, found.task_index) for found in placed}:
            if work in self._waiting.backlog:
                yield from self._spec(work[0]).concurrency

    def _spec(self, job_id: str) -> JobSpec:
        return spec_of(self._view, job_id)
