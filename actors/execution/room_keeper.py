"""The part of the scheduler that knows the room of all nodes, and consults the planner about it.

It submits no transaction: `scheduler.py` acts on the plans that this part also explains.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import partial
from typing import Any

from actors import addresses
from actors.core.cluster.hold import is_on_hold
from actors.core.cluster.lacked_sets import LackedSets
from actors.core.cluster.peers import Peers
from actors.core.gpu.admission import beside
from actors.core.job.outages.local_stops import LocalStops
from actors.core.job.work import Work, load_job
from actors.core.placement import (
    Candidate,
    NodeCapacity,
    NodeRoom,
    feasible,
    place,
)
from actors.core.python.function_name import caller_of
from actors.core.scheduling.call_order import (
    NO_ORDER,
    OwnCaps,
    call_order,
    is_about_room,
    running_calls,
)
from actors.core.scheduling.explain import explain, forecast
from actors.core.scheduling.lending import with_loans
from actors.core.scheduling.listing import QueueListing, list_queue
from actors.core.scheduling.plan_inputs import askers_on, tenancy_of
from actors.core.scheduling.plan_reasons import Prospect, plan_reasons
from actors.core.scheduling.planner import NoPlan, Plan, plan
from actors.core.scheduling.precedence import lends_on
from actors.core.scheduling.room import cordoned, room_beside
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.tenancy import STARTING, ServerUse, Tenancy, return_order
from actors.core.scheduling.waiting import Asker, work_of
from actors.core.scheduling.worker_calls import calls_of
from actors.core.scheduling.worker_tenants import WorkerTenants
from actors.core.server.chance import no_chance
from actors.core.server.status import attempt_of, node_of
from actors.core.store.state import State
from actors.core.supervisor.isolation import offered
from actors.errors import NotFound
from actors.execution.agent import ClaimsAllowed
from actors.execution.slot_keeper import SlotKeeper
from actors.model import keys
from actors.model.devices import NodeDevices
from actors.model.gpu import Card, GpuGrant, GpuWorker
from actors.model.reports import IdleReason, Report, ReportAttempt, SchedulerReport, SlotHolder
from actors.model.spec import JobSpec
from actors.runtime import Context, Effects, Fail, PassOn, Reply, handles


class RoomKeeper(SlotKeeper):
    """`cards` returns the node's GPUs as last measured, and `server_uses` its servers' activity."""

    def __init__(
        self,
        state: State,
        peers: Peers,
        total: NodeCapacity,
        held: SlotTable,
        *,
        cards: Callable[[], Iterable[Card]],
        server_uses: Callable[[], Mapping[str, ServerUse]],
        local_stops: Callable[[], LocalStops],
    ) -> None:
        super().__init__(state, peers, total.node, held)
        self._peers = peers
        self._total = total
        self._cards = cards
        self._server_uses = server_uses
        self._local_stops = local_stops
        self._are_cards_withheld = False
        self._claim_as: dict[str, ClaimsAllowed] = {}  # by executor
        self._conditions: dict[str, str] = {}  # by executor: why it can start nothing
        self._disk_conditions: dict[str, str] = {}
        self._devices = NodeDevices()
        self._workers = WorkerTenants(state, total.node)
        self._caps = OwnCaps()
        self._order = NO_ORDER

    # -- capacity

    @property
    def room(self) -> NodeRoom:
        """The node's total and free capacity."""
        return self.room_without(())

    @property
    def gpu_workers(self) -> dict[GpuWorker, str]:
        """The node's GPU workers, each with the attempt or claim that uses it, or with ""."""
        if not self._workers.listed:
            return {}
        held = self._held.taken.items()
        calls = {key: e for key, e in held if keys.kind(key) != "attempt" or self.view.get(key)}
        return calls_of(self._workers.listed, calls)

    @property
    def _idle_workers(self) -> list[GpuWorker]:
        return [worker for worker, call in self.gpu_workers.items() if not call]

    def room_without(self, tenants: Collection[str]) -> NodeRoom:
        """Return the node's capacity as it would be if these tenants were gone."""
        taken = [each for key, each in self._held.taken.items() if key not in tenants]
        idle = [each for each in self._idle_workers if each.key not in tenants]
        total = self._total._replace(
            executors=offered(self._claim_as or self._total.executors, self._total.executors),
            cordoned=cordoned(self.view, self._node),
            ready=self._may_claim,
        )
        held, lacked = self._held, LackedSets(self.view, self._node)
        cards, conditions = self._cards(), self._disk_conditions
        room = room_beside(total, cards, taken, held.offers, held.pools, conditions, lacked, idle)
        room = with_loans(room, [wait for wait in held.waits if wait.attempt not in tenants])
        if self._order.deferred or self._caps.listed:
            deferred = self._order.deferred.get(self._node, frozenset())
            room = room._replace(deferred=deferred, caps=self._caps.listed)
        if self._devices.listed:
            room = room._replace(devices=self._devices)
        if not self._are_cards_withheld:
            return room
        whole = [GpuGrant(each.card.uuid, 0, exclusive=True) for each in room.cards]
        return room._replace(cards=beside(room.cards, whole), workers=())

    @property
    def conditions(self) -> tuple[str, ...]:
        """The reasons why some jobs can't be claimed, for the node's heartbeats."""
        return tuple(self._conditions.values())

    @property
    def _may_claim(self) -> bool:
        must_wait = self._is_cut_off or self._machine_stops or self._local_stops().cancels
        return bool(self._claim_as) and not must_wait

    @property
    def session(self) -> int:
        """The revision of the session under which this process claims, or 0."""
        return next((each.session for each in self._claim_as.values()), 0)

    @property
    def rooms(self) -> list[NodeRoom]:
        """The total and free capacity of this node and of all other live nodes."""
        return [self.room, *self._room.others()]

    def _best_node(self, new: Candidate, gone: Collection[str]) -> str:
        """Return the node on which a job would be placed once these attempts are gone, or ""."""
        others = self._turns.speaking(self._room.others(gone), int(self.clock.monotonic_s() * 1000))
        placed = place([new], [self.room_without(gone), *others], 1)
        return placed[0].nodes[0] if placed else ""

    # -- calls that wait for each other

    def _order_calls(self) -> None:
        """Decide anew which functions must leave room for the calls that they wait for."""
        waits, has_caps = self._held.reported_waits, bool(self._caps.listed)
        for heartbeat in self._peers.live_heartbeats():
            waits, has_caps = waits + heartbeat.waits, has_caps or bool(heartbeat.caps)
        if self._order is not NO_ORDER:
            self._order, self._room.deferred = NO_ORDER, {}
        if not has_caps and not (waits and any(is_about_room(self.view, e) for e in waits)):
            return
        running = self._running_calls() if has_caps else Counter[str]()
        if self._caps.listed:
            queued = (caller_of(spec) for spec, _ in self.queued)
            self._caps.expire(self.view, {*running, *queued}, self.clock.now_ms())
        self._order = call_order(self.view, self.rooms, running, self._waiting.listed_asker)
        self._room.deferred = self._order.deferred

    def _running_calls(self) -> Counter[str]:
        others = (key for node in self._peers.alive() for key in self._room.attempts_on(node))
        return running_calls(self.view, (*self._held.taken, *others))

    # -- the planner

    def _tenancy(self, other: NodeRoom | None = None) -> Tenancy:
        """Return a snapshot of this node, or of another node."""
        now_ms = self.clock.now_ms()
        if other is None or other.node == self._node:
            uses = self._server_uses()
            return tenancy_of(
                self.view,
                self._waiting,
                self._node,
                holders=self._held.taken,
                room_without=self.room_without,
                use_of=lambda key: uses.get(key, STARTING),
                workers=self._workers.tenants(self._idle_workers, now_ms),
                now_ms=now_ms,
            )
        return tenancy_of(
            self.view,
            self._waiting,
            other.node,
            holders=self._room.attempts_on(other.node),
            room_without=partial(self._room.without, other.capacity),
            use_of=partial(self._reported_use, other.node),
            workers=self._workers.tenants(self._room.idle_workers_on(other.node), now_ms),
            now_ms=now_ms,
        )

    def _reported_use(self, node: str, attempt: str) -> ServerUse:
        heartbeat = self._peers.heartbeat(node)
        assert heartbeat is not None, "it brought the node's capacity"
        if doing := heartbeat.busy_servers.get(attempt):
            return ServerUse("busy", doing)
        return ServerUse("warm" if attempt in heartbeat.warm_servers else "idle")

    def _open_rooms(self, rooms: list[NodeRoom]) -> list[NodeRoom]:
        """Return the parts of some nodes' free room that are neither reserved nor lent."""
        if not self._waiting.has_booked_room:
            return rooms
        return [self._tenancy(each).open_room() for each in rooms]

    def _plans(
        self, node: Tenancy, rooms: list[NodeRoom], *, with_queue: bool, last: Iterable[Asker] = ()
    ) -> Iterator[Plan | NoPlan]:
        askers = askers_on(node, self._waiting, with_queue=with_queue, last=last)
        return plan(askers, node, [each for each in rooms if each.node != node.room.node])

    # -- reporting

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Say who holds the slots, and why nothing more is being claimed."""
        attempts, claims = list[SlotHolder](), list[SlotHolder]()
        for slot, key in enumerate(self._held.holders):
            if key is not None and keys.kind(key) == "attempt":
                attempts.append(SlotHolder(slot, *keys.attempt_parts(key)))
            elif key is not None:
                claims.append(SlotHolder(slot, *work_of(key), attempt=0))
        skipped, limit = self._turns.silent(int(self.clock.monotonic_s() * 1000)), message.limit
        report = SchedulerReport(
            idle_reason=None if claims else self._idle_reason(),
            conditions=(*self._disk_conditions.values(), *self.conditions)[:limit],
            queued=self.queue_depth,
            holders=tuple(attempts[:limit]),
            holders_total=len(attempts),
            claims=tuple(claims[:limit]),
            claims_total=len(claims),
            skipped=tuple(skipped[:limit]),
            skipped_total=len(skipped),
        )
        return [Reply(context.reply, report)]

    def _idle_reason(self) -> IdleReason:
        backlog = self._waiting.backlog
        reasons: dict[IdleReason, object] = {
            "shutting_down": self._machine_stops,
            "cut_off": self._is_cut_off,
            "unrecorded_cancel": self._local_stops().cancels,
            "not_ready": not self._claim_as,
            "cluster_hold": is_on_hold(self.view),
            "cordoned": cordoned(self.view, self._node),
            "no_work": not self.queue_depth,
            "no_slot": len(backlog) and not self._held.free_for(backlog.executors),
        }
        return next((reason for reason, applies in reasons.items() if applies), "no_fit")

    @handles(ReportAttempt)
    def report_attempt(self, message: ReportAttempt, context: Context) -> Effects:
        """Let the attempt's slot respond. Its record may name another slot."""
        if message.attempt not in self._held:
            return [Fail(context.reply, NotFound("no slot holds this attempt"))]
        return [PassOn(addresses.slot(self._held.slot_of(message.attempt)), Report())]

    # -- explanations

    def explain(self, job_id: str) -> dict[str, Any]:
        """Explain the state of a job that is in the view."""
        rooms, now_ms, ahead = self.rooms, self.clock.now_ms(), self.ahead_of
        found = explain(self.view, job_id, rooms, now_ms, ahead=ahead, planned=self._reasons)
        work = load_job(self.view, job_id)
        assert found is not None and work is not None, "the caller has seen the job in this turn"
        if work.spec.server is not None and not work.stopping:
            nodes = (self._tenancy(e) for e in rooms if e.node == node_of(self.view, work))
            for tenant in (node.tenants.get(attempt_of(work)) for node in nodes):
                if tenant and tenant.use and tenant.use.doing:
                    text = f"the server {tenant.use.doing}"
                    found["reasons"].append({"code": "server", "message": text, "job": job_id})
        return found

    def forecast(self, spec: JobSpec) -> dict[str, Any]:
        """Return what would happen to a job with this spec."""
        rooms = self.rooms
        if self._waiting.has_booked_room:
            rooms = [self._tenancy(each).room_for_new(spec) for each in rooms]
        return forecast(self.view, spec, rooms, self.clock.now_ms(), ahead=self.before_new(spec))

    def _reasons(self, work: Work) -> list[dict[str, Any]]:
        if (asker := self._waiting.asker(work)) is None:
            return []
        rooms = [e for e in self.rooms if not any(why.permanent for why in feasible(asker.spec, e))]
        prospects, open_rooms = list[Prospect](), self._open_rooms(self.rooms)
        for node in map(self._tenancy, rooms):
            answers = self._plans(node, open_rooms, with_queue=True, last=[asker])
            if answer := next((e for e in answers if e.asker.work.key == work.key), None):
                prospects.append(Prospect(node, answer))
        refusal = no_chance(prospects, self.clock.now_ms()) if work.spec.server else []
        return [*plan_reasons(prospects), *refusal]

    def list_queue(self, limit: int) -> QueueListing:
        """Return the first unfinished jobs, in starting order."""
        nodes = list(map(self._tenancy, self.rooms)) if self._waiting.has_booked_room else []
        first = [each.work.job_id for node in nodes for each in node.reserved]
        lenders = (each for each in self._waiting.displaced() if lends_on(self.view, each.work))
        first += [each.work.job_id for each in sorted(lenders, key=return_order)]
        return list_queue(self._state, self._waiting, first, self.clock.now_ms(), limit)
