"""Each part of the scheduler, on a real store but without an actor or a host."""

from __future__ import annotations

from functools import cached_property

import pytest

from actors import addresses
from actors.core import job
from actors.core.cluster.peers import Peers
from actors.core.job.outages.local_stops import LocalStops
from actors.core.placement import Offer
from actors.core.scheduling.room import ClaimTurns, Room, Taken
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.vacancies import Vacancies
from actors.core.scheduling.waiting import WaitingWork
from actors.execution.agent import ClaimsAllowed
from actors.execution.scheduling.call_ordering import CallOrdering
from actors.execution.scheduling.claimer import Claimer
from actors.execution.scheduling.dispatcher import Dispatcher
from actors.execution.scheduling.explainer import Explainer
from actors.execution.scheduling.lender import Lender
from actors.execution.scheduling.own_room import OwnRoom
from actors.execution.scheduling.placer import Placer
from actors.execution.scheduling.readiness import Readiness
from actors.execution.scheduling.room_maker import RoomMaker
from actors.execution.scheduling.rooms import PREEMPTION, Rooms
from actors.execution.slot import Begin, Look
from actors.execution.supervisor_link import Wake
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.job import Cause
from actors.model.spec import Checkpoint, Concurrency, Resources
from actors.runtime import After, Tell
from actors.store.store_actor import StoreActor
from tests.unit.jobs.capacities import capacity
from tests.unit.jobs.given import NODE, Given

ALL_CPU = Resources(cpu_milli=1000)


class Parts(Given):
    """A node with two shared slots, and one for JavaScript. A test builds only what it uses."""

    def __init__(self) -> None:
        super().__init__()
        self.set_level(SCHEMA)
        self.peers, self.submitter = Peers(NODE), StoreActor(self.state)
        offers = {"js": Offer(1)}
        self.slots = SlotTable(0, 2, offers, lambda index: None)
        self.waiting = WaitingWork(self.state, self.now_ms, claiming=self.slots, lending=offers)
        self.readiness = Readiness(LocalStops)
        for executor in ("command", "js"):
            self.readiness.allow(ClaimsAllowed(executor, self.session, "s1"))

    def now_ms(self) -> int:
        return self.now

    @cached_property
    def dispatcher(self) -> Dispatcher:
        others = Room(self.state, self.peers), ClaimTurns(NODE), Vacancies()
        return Dispatcher(self.state, NODE, self.readiness, self.slots, self.waiting, *others)

    @cached_property
    def own(self) -> OwnRoom:
        return OwnRoom(self.state, capacity(NODE), self.readiness, self.slots, lambda: ())

    @cached_property
    def rooms(self) -> Rooms:
        known = self.state, self.peers, self.own, self.slots, self.waiting
        return Rooms(*known, dict, self.submitter.undecided, self.now_ms)

    @cached_property
    def calls(self) -> CallOrdering:
        known = self.state, self.peers, self.slots, self.waiting, self.rooms
        return CallOrdering(*known, self.now_ms)

    @cached_property
    def claimer(self) -> Claimer:
        known = self.readiness, self.slots, self.waiting, self.rooms, self.calls
        return Claimer(self.state, self.submitter, *known, lambda: 0, self.now_ms)

    def read_store(self) -> None:
        list(self.dispatcher.rescan())

    def follow(self, step):
        """Return the result of a step, and the dispatcher's effects for its changes."""
        before = self.state.revision
        result, changes = step(), self.state.changes(before, 100, ())
        return result, [effect for change in changes for effect in self.dispatcher.changed(change)]

    def commit_all(self, effects) -> None:
        for effect in list(effects):
            self.commit(effect.message.txn)

    def states(self, *job_ids: str) -> list[str]:
        return [self.job(job_id).state for job_id in job_ids]


@pytest.fixture
def node() -> Parts:
    return Parts()


def test_readiness_follows_the_executors():
    readiness = Readiness(LocalStops)
    assert (readiness.obstacle, readiness.session) == ("not_ready", 0)
    readiness.allow(ClaimsAllowed("container", 7, "s1"))
    assert (readiness.obstacle, readiness.session) == (None, 7)
    readiness.forbid("container", "no engine")
    assert (readiness.obstacle, readiness.conditions) == ("not_ready", ("no engine",))
    readiness.allow(ClaimsAllowed("container", 7, "s2"))
    assert (readiness.obstacle, readiness.conditions) == (None, ())


def test_readiness_names_the_gravest_obstacle():
    readiness = Readiness(lambda: LocalStops({"attempt": "stop"}))
    assert readiness.obstacle == "unrecorded_cancel"
    readiness.is_cut_off = True
    assert readiness.obstacle == "cut_off"
    readiness.is_shutting_down = True
    assert readiness.obstacle == "shutting_down"


def test_the_dispatcher_queues_a_job_and_hands_its_attempt_to_a_slot(node):
    job_id, _ = node.follow(node.accept)
    assert list(node.waiting.backlog) == [(job_id, 0)]
    attempt, effects = node.follow(lambda: node.claim(job_id, slot=1))
    assert Tell(addresses.slot(1), Begin(attempt, node.state.revision)) in effects
    assert (len(node.waiting), node.slots.holders) == (0, [None, attempt])
    _, effects = node.follow(lambda: node.finish(attempt))
    assert effects == [Tell(addresses.slot(1), Look())]


def test_the_dispatcher_forgets_work_that_ended_during_a_gap_in_the_feed(node):
    ended, kept = node.accept(), node.accept()
    node.read_store()
    node.finish(node.claim(ended))
    node.read_store()
    assert list(node.waiting.backlog) == [(kept, 0)]


def test_own_room_is_what_the_holders_leave(node):
    node.slots.take(0, "job/a", Taken(Resources(cpu_milli=300)))
    now, later = node.own.room().capacity, node.own.room(without=["job/a"]).capacity
    assert (now.slots_free, now.cpu_milli_free) == (1, 700)
    assert (later.slots_free, later.cpu_milli_free) == (2, 1000)


def test_call_ordering_marks_a_cap_in_the_room_until_it_expires(node):
    node.calls.cap({"app:f"})
    node.calls.update()
    (cap,) = node.own.room().caps
    assert (cap.functions, node.calls.order.turns) == (("app:f",), {cap: 1})
    node.now += 365 * 86_400_000
    node.calls.update()
    assert not node.own.room().caps and not node.calls.order.turns


def test_the_claimer_holds_a_slot_until_the_claim_is_released(node):
    job_id = node.accept()
    node.read_store()
    (_,) = node.claimer.claim(job_id, 0)
    assert (node.slots.holders, len(node.waiting)) == ([keys.job(job_id)], 0)
    node.claimer.release(keys.job(job_id))
    assert (node.slots.holders, len(node.waiting)) == ([None], 1)


def test_the_claimer_keeps_a_job_waiting_whose_permit_has_just_been_taken(node):
    holder, late = (node.accept(concurrency=(Concurrency("db", 1),)) for _ in range(2))
    node.read_store()
    attempt = node.claim(holder)
    assert not list(node.claimer.claim(late, 0))
    node.follow(lambda: node.finish(attempt))
    assert list(node.waiting.backlog) == [(late, 0)]


def test_the_claimer_passes_on_the_permit_of_a_job_that_can_no_longer_start(node):
    holder, first, second = (node.accept(concurrency=(Concurrency("db", 1),)) for _ in range(3))
    attempt = node.claim(holder)
    node.read_store()
    node.follow(lambda: node.finish(attempt))
    assert list(node.waiting.backlog) == [(first, 0)]
    node.put_job(first, cancel_ms=node.now)
    assert not list(node.claimer.claim(first, 0))
    assert list(node.waiting.backlog) == [(second, 0)]


def test_the_claimer_wakes_a_dormant_supervisor_first(node):
    node.readiness.allow(ClaimsAllowed("command", node.session, ""))
    job_id = node.accept()
    node.read_store()
    assert list(node.claimer.claim(job_id, 0)) == [Tell(addresses.supervisor("command"), Wake())]
    assert len(node.waiting) == 1


def test_the_claimer_takes_a_new_job_at_once_unless_another_waits(node):
    txn = node.try_accept()
    node.commit_all([node.claimer.claim_new(txn)])
    assert node.states(job.only_new_job(txn)) == ["running"]
    node.accept()
    node.read_store()
    assert node.claimer.claim_new(node.try_accept()) is None


def test_the_placer_fills_the_slots_in_order_and_within_the_permits(node):
    limited = {"concurrency": (Concurrency("db", 1),)}
    jobs = [node.accept(**limited), node.accept(**limited), node.accept(), node.accept()]
    node.read_store()
    known = node.state, node.slots, node.waiting, node.rooms, node.calls, node.claimer
    placer = Placer(*known, lambda: 0, lambda delay_s, key: After(delay_s, None, key=key))
    (claim,) = placer.fill_free_slots()  # the second job's permit goes to the first
    node.commit_all([claim])
    node.read_store()
    node.commit_all(placer.fill_free_slots())
    assert node.states(*jobs) == ["running", "pending", "running", "pending"]


def test_the_lender_gives_the_slot_of_a_waiting_script_to_its_child(node):
    parent, stranger, child = (node.accept(type="js") for _ in range(3))
    attempt = node.claim(parent)
    node.put_job(child, cause=Cause("job", parent))
    node.read_store()
    lender = Lender(node.state, node.slots, node.waiting, node.rooms, node.claimer)
    assert not list(lender.lend())
    lender.scripts_wait(frozenset({attempt}))
    node.commit_all(lender.lend())
    assert node.states(stranger, child) == ["pending", "running"]


def test_the_room_maker_books_the_room_of_a_job_that_must_give_way(node):
    victim = node.accept(resources=ALL_CPU, checkpoint=Checkpoint())
    node.claim(victim)
    node.read_store()
    known = node.submitter, node.slots, node.waiting, node.rooms, node.claimer
    maker = RoomMaker(*known, node.now_ms)
    assert not list(maker.preempt(with_queue=False))
    asker = node.accept(resources=ALL_CPU, preempt=True, priority=60)
    node.read_store()
    node.commit_all(maker.preempt(with_queue=False))
    assert node.job(victim).displaced_by and node.job(asker).reservation.node == NODE
    assert node.submitter.undecided(PREEMPTION)
    assert node.rooms.reserving() == {keys.job(asker)}


def test_a_job_that_needs_no_victim_lets_the_queue_go_first_and_then_takes_the_rest(node):
    running = node.accept(checkpoint=Checkpoint())
    node.claim(running)
    asker = node.accept(preempt=True, priority=60)
    node.read_store()
    known = node.submitter, node.slots, node.waiting, node.rooms, node.claimer
    maker = RoomMaker(*known, node.now_ms)
    with pytest.raises(StopIteration) as without_effect:
        next(maker.preempt(with_queue=False))
    node.commit_all(maker.start_passing(without_effect.value.value))
    assert node.states(running, asker) == ["running", "running"]


def test_rooms_close_what_is_reserved_to_other_jobs(node):
    attempt = node.claim(node.accept(resources=ALL_CPU, checkpoint=Checkpoint()))
    node.accept(resources=ALL_CPU, preempt=True, priority=60)
    node.read_store()
    (plan,) = node.rooms.plans(node.rooms.tenancy(), [], with_queue=False)
    node.slots.free(attempt)
    assert node.rooms.open_here().capacity.cpu_milli_free == 1000
    node.rooms.about_to_reserve = {plan.asker.work.key: plan.booking}
    list(node.submitter.submit(PREEMPTION, node.try_accept()))
    assert node.rooms.open_here().capacity.cpu_milli_free == 0


def test_the_explainer_says_why_nothing_is_claimed(node):
    known = node.state, node.readiness, node.slots, node.waiting, node.rooms
    explainer = Explainer(*known, node.now_ms)
    assert explainer.report([], 10).idle_reason == "no_work"
    *running, queued = (node.accept() for _ in range(3))
    for job_id in running:
        node.claim(job_id)
    node.read_store()
    report = explainer.report([], 1)
    assert (report.idle_reason, len(report.holders), report.holders_total) == ("no_slot", 1, 2)
    assert list(explainer.list_queue(10).jobs)[-1] == queued
