"""Make room on this node for waiting work, as the planner advises.

That can stop idle servers, dismiss GPU workers, and reserve the room of jobs that must give way.
`actors/core/scheduling/planner.py` has the rules.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Mapping, Sequence

from actors import addresses
from actors.core.placement import fits
from actors.core.scheduling.plan_actions import (
    next_reservation,
    servers_to_stop,
    workers_to_dismiss,
)
from actors.core.scheduling.planner import Plan
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.tenancy import Tenancy, Tenant
from actors.core.scheduling.waiting import WaitingWork
from actors.core.supervisor.supervisor_protocol import Dismiss
from actors.execution.scheduling.claimer import Claimer, Submitter
from actors.execution.scheduling.rooms import PREEMPTION, Rooms
from actors.execution.servers import MakeRoom
from actors.runtime import Effect, Tell


class RoomMaker:
    """Consults the planner, and carries out its plans."""

    def __init__(
        self,
        submitter: Submitter,
        slots: SlotTable,
        waiting: WaitingWork,
        rooms: Rooms,
        claimer: Claimer,
        now_ms: Callable[[], int],
    ) -> None:
        self._submitter = submitter
        self._slots = slots
        self._waiting = waiting
        self._rooms = rooms
        self._claimer = claimer
        self._now_ms = now_ms

    def preempt(self, *, with_queue: bool) -> Generator[Effect, None, Sequence[Plan]]:
        """Make room for the work that may get it out of turn, and `with_queue` for all that waits.

        Return the plans of the jobs that let the queue go first, for `start_passing`.
        """
        waiting, rooms = self._waiting, self._rooms
        if idle := rooms.own.idle_workers:
            yield from self._dismiss(rooms.own.unwanted_workers(idle))
            with_queue = with_queue or self._has_rival_of_workers()
        if waiting.take_contest() and rooms.server_uses():
            with_queue = True  # the key's first job may need the room of an idle server
        if not (with_queue or waiting.has_booked_room or len(waiting.preemptors)):
            return ()
        node, others = rooms.tenancy(), rooms.open_parts(rooms.remote.takers())
        answers = rooms.plans(node, others, with_queue=with_queue)
        plans = [answer for answer in answers if isinstance(answer, Plan)]
        yield from self._carry_out(node, plans)
        return [plan for plan in plans if plan.step == "pass"]

    def start_passing(self, passing: Sequence[Plan]) -> Iterator[Effect]:
        """Give the room that the queue has left to the jobs that could displace work for it."""
        for plan in passing:
            if fits(plan.asker.spec, self._rooms.open_here()):
                yield from self._start(plan)

    def stand_by(self, *, with_queue: bool) -> Iterator[Effect]:
        """While the node claims nothing, dismiss only unwanted workers, and keep all servers."""
        if idle := self._rooms.own.idle_workers:
            yield from self._dismiss(self._rooms.own.unwanted_workers(idle))
        if with_queue:
            yield from self._name_servers([])

    def _carry_out(self, node: Tenancy, plans: list[Plan]) -> Iterator[Effect]:
        """Claim the work whose room is free, and make room for the rest."""
        for plan in plans:
            if plan.step == "start":
                yield from self._start(plan)
        victims = servers_to_stop(node, plans)
        yield from self._dismiss(workers_to_dismiss(node, plans))
        yield from self._name_servers([tenant for tenant in victims if not tenant.is_worker])
        if self._submitter.undecided(PREEMPTION):
            return
        if change := next_reservation(node, plans, self._now_ms()):
            self._rooms.about_to_reserve = change.booked
            yield from self._submitter.submit(PREEMPTION, change.txn)

    def _has_rival_of_workers(self) -> bool:
        """Return whether a job waits that may get an idle worker's GPUs before the next call."""
        room, shapes = self._rooms.own.room(), self._waiting.backlog.shapes()
        return any(spec.local_gpu and not room.workers_for(spec) for spec, _ in shapes)

    def _start(self, plan: Plan) -> Iterator[Effect]:
        work, spec, gpus = plan.booking
        is_claimed = work.key in self._slots or self._submitter.undecided(work.key)
        if not is_claimed and fits(spec, self._rooms.own.room()):
            yield from self._claimer.claim(work.job_id, work.task_index, gpus)

    def _dismiss(self, reasons: Mapping[str, str]) -> list[Effect]:
        link, workers = addresses.supervisor("python"), self._rooms.own.workers.dismiss(reasons)
        return [Tell(link, Dismiss(worker, reasons[worker])) for worker in workers]

    def _name_servers(self, victims: list[Tenant]) -> Iterator[Effect]:
        """Tell the servers which of them make room, unless exactly those are draining already."""
        idle = frozenset(tenant.key for tenant in victims if tenant.is_idle)
        drain = frozenset(tenant.key for tenant in victims) - idle
        uses = self._rooms.server_uses()
        draining = {key for key, use in uses.items() if use.state == "draining"}
        if idle or drain != draining:
            yield Tell(addresses.SERVERS, MakeRoom(idle, drain))
