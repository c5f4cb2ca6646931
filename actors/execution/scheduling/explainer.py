"""Explain to users what the scheduler does, and why work waits. Nothing here changes a decision."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from actors.core.cluster.availability import cordoned
from actors.core.cluster.hold import is_on_hold
from actors.core.job.work import Work, load_job
from actors.core.placement import feasible
from actors.core.scheduling.explain import explain, forecast
from actors.core.scheduling.listing import QueueListing, list_queue
from actors.core.scheduling.pending import Pending
from actors.core.scheduling.plan_reasons import Prospect, plan_reasons
from actors.core.scheduling.precedence import lends_on
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.tenancy import return_order
from actors.core.scheduling.waiting import WaitingWork, work_of
from actors.core.server.chance import no_chance
from actors.core.server.status import attempt_of, node_of
from actors.core.store.state import State
from actors.execution.scheduling.readiness import Readiness
from actors.execution.scheduling.rooms import Rooms
from actors.model import keys
from actors.model.reports import IdleReason, SchedulerReport, SlotHolder
from actors.model.spec import JobSpec


class Explainer:
    """Answers questions about a job, a spec, the queue and the slots."""

    def __init__(
        self,
        state: State,
        readiness: Readiness,
        slots: SlotTable,
        waiting: WaitingWork,
        rooms: Rooms,
        now_ms: Callable[[], int],
    ) -> None:
        self._state = state
        self._readiness = readiness
        self._slots = slots
        self._waiting = waiting
        self._rooms = rooms
        self._now_ms = now_ms

    def explain(self, job_id: str) -> dict[str, Any]:
        """Explain the state of a job that is in the view."""
        state, rooms, ahead = self._state, self._rooms.everywhere(), self._waiting.ahead_of
        found = explain(state, job_id, rooms, self._now_ms(), ahead=ahead, planned=self._reasons)
        work = load_job(state, job_id)
        assert found is not None and work is not None, "the caller has seen the job in this turn"
        if work.spec.server is not None and not work.stopping:
            nodes = (self._rooms.tenancy(e) for e in rooms if e.node == node_of(state, work))
            for tenant in (node.tenants.get(attempt_of(work)) for node in nodes):
                if tenant and tenant.use and tenant.use.doing:
                    text = f"the server {tenant.use.doing}"
                    found["reasons"].append({"code": "server", "message": text, "job": job_id})
        return found

    def forecast(self, spec: JobSpec) -> dict[str, Any]:
        """Return what would happen to a job with this spec."""
        rooms = self._rooms.everywhere()
        if self._waiting.has_booked_room:
            rooms = [self._rooms.tenancy(room).room_for_new(spec) for room in rooms]
        return forecast(self._state, spec, rooms, self._now_ms(), ahead=self.before_new(spec))

    def before_new(self, spec: JobSpec) -> int:
        """Return how many would wait for GPUs before a job that is submitted now."""
        now_ms = self._now_ms()
        entry = Pending("", 0, spec.priority, now_ms, now_ms)
        return self._waiting.backlog.before_new(entry, now_ms) if spec.local_gpu else 0

    def list_queue(self, limit: int) -> QueueListing:
        """Return the first unfinished jobs, in starting order."""
        rooms = self._rooms.everywhere() if self._waiting.has_booked_room else []
        first = [each.work.job_id for room in rooms for each in self._rooms.tenancy(room).reserved]
        lenders = (each for each in self._waiting.displaced() if lends_on(self._state, each.work))
        first += [lender.work.job_id for lender in sorted(lenders, key=return_order)]
        return list_queue(self._state, self._waiting, first, self._now_ms(), limit)

    def report(self, skipped: list[str], limit: int) -> SchedulerReport:
        """Say who holds the slots, and why nothing more is being claimed.

        `skipped` are the nodes that have missed their turns to claim.
        """
        attempts, claims = list[SlotHolder](), list[SlotHolder]()
        for slot, key in enumerate(self._slots.holders):
            if key is not None and keys.kind(key) == "attempt":
                attempts.append(SlotHolder(slot, *keys.attempt_parts(key)))
            elif key is not None:
                claims.append(SlotHolder(slot, *work_of(key), attempt=0))
        conditions = (*self._rooms.own.disk_conditions.values(), *self._readiness.conditions)
        return SchedulerReport(
            idle_reason=None if claims else self._idle_reason(),
            conditions=conditions[:limit],
            queued=len(self._waiting),
            holders=tuple(attempts[:limit]),
            holders_total=len(attempts),
            claims=tuple(claims[:limit]),
            claims_total=len(claims),
            skipped=tuple(skipped[:limit]),
            skipped_total=len(skipped),
        )

    def _idle_reason(self) -> IdleReason:
        if obstacle := self._readiness.obstacle:
            return obstacle
        backlog = self._waiting.backlog
        reasons: dict[IdleReason, object] = {
            "cluster_hold": is_on_hold(self._state),
            "cordoned": cordoned(self._state, self._rooms.own.node),
            "no_work": not len(self._waiting),
            "no_slot": len(backlog) and not self._slots.free_for(backlog.executors),
        }
        return next((reason for reason, applies in reasons.items() if applies), "no_fit")

    def _reasons(self, work: Work) -> list[dict[str, Any]]:
        if (asker := self._waiting.asker(work)) is None:
            return []
        rooms = self._rooms.everywhere()
        suitable = [e for e in rooms if not any(why.permanent for why in feasible(asker.spec, e))]
        prospects, open_rooms = list[Prospect](), self._rooms.open_parts(rooms)
        for node in map(self._rooms.tenancy, suitable):
            answers = self._rooms.plans(node, open_rooms, with_queue=True, last=[asker])
            if answer := next((e for e in answers if e.asker.work.key == work.key), None):
                prospects.append(Prospect(node, answer))
        refusal = no_chance(prospects, self._now_ms()) if work.spec.server else []
        return [*plan_reasons(prospects), *refusal]
