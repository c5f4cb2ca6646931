"""A step's end travels from its slot to the run's owner, which is node a, and on to a scheduler."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from unittest import mock

import pytest

from actors import addresses
from actors.core import hand_over
from actors.core.ownership.homes import RANK_MS
from actors.model import keys
from actors.model.spec import Concurrency, Placement
from actors.store.replica_messages import DiskRoom
from tests.sim.cluster.hand_over_bugs import BUGS, planted
from tests.sim.cluster.hand_overs import STEP, Steps, chain, on
from tests.sim.cluster.host import at
from tests.sim.cluster.runs import ChainCampaign
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.simulation import run_seed
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.violation import ViolationError

pytestmark = pytest.mark.slow

_RANK_S = RANK_MS / 1000
_JITTER_S = 0.05  # of the simulated network, over the messages of a step
_STEPS = 12
_SECOND = {"cmd": "1000:0"}


def _commands_per_step(sim: Steps, step: dict) -> float:
    sim.begin(chain(*[step] * _STEPS))
    sim.until_succeeded()
    return sim.commands / _STEPS


def _occupy(sim: Steps, node: str) -> None:
    """Leave a node one free slot."""
    sim.running(argv=("600000:0",), placement=Placement(node=node))


def test_a_step_takes_about_one_command() -> None:
    sim = Steps()
    assert _commands_per_step(sim, {}) <= 1.5
    assert {sim.node_of(f"s{i}") for i in range(_STEPS)} == set("abc")


def test_a_step_takes_over_the_last_slot_from_its_predecessor() -> None:
    sim = Steps()
    _occupy(sim, "b")
    assert _commands_per_step(sim, on("b")) <= 1.5


def test_steps_that_name_their_machine_stay_together() -> None:
    sim = Steps()
    assert _commands_per_step(sim, {"cwd": "/srv/backups"}) <= 1.5
    assert len({sim.node_of(f"s{i}") for i in range(_STEPS)}) == 1


def test_maps_and_plain_jobs_are_not_handed_over() -> None:
    sim = Steps()
    sim.until_ended(sim.submit(), 5)
    sim.begin(chain({"map": {"over": list(range(8))}}))
    sim.until_succeeded()
    assert not sim.hand_overs_from()


def test_tasks_and_jobs_with_permits_are_claimed_later() -> None:
    sim = Steps()
    sim.begin(chain({}, {"tasks": 2}, {}, {"concurrency": {"key": "k", "max": 1}}))
    sim.until_succeeded()
    assert sim.monitor.coverage["hand-over with advance"] == 3


# -- faults


def _freeze_owner(sim: Steps) -> None:
    sim.host.pause("a", 4)


def _cut_off_owner(sim: Steps) -> None:
    sim.isolate("a")


def _delay_s(fault: Callable[[Steps], None]) -> float:
    sim = Steps(SharedOrder)
    sim.begin(chain(on("b"), on("c")))
    sim.until_spawned("s0")
    began_s = sim.now_s
    fault(sim)
    sim.until_spawned("s1")
    return sim.now_s - began_s


@cache
def _delay_without_hand_over_s(fault: Callable[[Steps], None]) -> float:
    with mock.patch.object(hand_over, "receiver_for", lambda *_: ""):
        return _delay_s(fault)


@pytest.mark.parametrize("fault", [_freeze_owner, _cut_off_owner])
def test_an_absent_owner_costs_one_more_turn(fault: Callable[[Steps], None]) -> None:
    assert _delay_s(fault) <= _delay_without_hand_over_s(fault) + _RANK_S + _JITTER_S


def test_a_suspected_owner_is_not_asked() -> None:
    sim = Steps(SharedOrder)
    sim.begin(chain(on("b") | {"cmd": "7000:0"}))
    sim.until_spawned("s0")
    sim.host.cut("a", "b")
    sim.until_succeeded()
    assert not sim.hand_overs_from()


@pytest.mark.parametrize("lost_at", [at("a", "/run/"), at("c", addresses.SCHEDULER)])
def test_a_lost_hand_over_costs_a_turn_and_does_nothing_later(lost_at: str) -> None:
    sim = Steps()
    held = sim.hold(lost_at)
    sim.begin(chain(on("b"), on("c")))
    sim.wait(lambda: bool(held), 5)
    sim.until_spawned("s1", _RANK_S + 2 * _JITTER_S)
    address = addresses.pipeline_run(sim.run_id) if "/run/" in lost_at else addresses.SCHEDULER
    sim.release(held[0], lost_at.split("/")[2], address)
    sim.until_succeeded()
    sim.run_for(_RANK_S)
    assert len(sim.monitor.spawns) == 2


def test_a_finish_commits_although_the_next_node_has_a_full_disk() -> None:
    sim = Steps()
    sim.begin(chain(on("b"), on("c")))
    sim.until_spawned("s0")
    sim.host.tell(at("c", addresses.REPLICA), DiskRoom(there=False))
    assert sim.until_ended(sim.job_of("s0"), _RANK_S).state == "succeeded"
    assert sim.hand_overs_from(addresses.SCHEDULER) == 1


def test_a_finish_does_not_outlive_its_session() -> None:
    sim = Steps()
    held = sim.hold(at("a", "/run/"))
    sim.begin(chain(on("b")))
    sim.wait(lambda: bool(held), 5)
    session = sim.monitor.truth.get(keys.session("b"))
    sim.crash("b", back_s=0.1)
    sim.wait(lambda: sim.monitor.truth.get(keys.session("b")) != session, 10)
    sim.release(held[0], "a", addresses.pipeline_run(sim.run_id))
    sim.until_succeeded()


def test_a_repeated_finish_is_extended_once() -> None:
    sim = Steps()
    held = sim.hold(at("a", "/run/"))
    sim.begin(chain(on("b"), on("c") | _SECOND))
    sim.wait(lambda: bool(held), 5)
    for _ in range(2):
        sim.release(held[0], "a", addresses.pipeline_run(sim.run_id))
    sim.until_spawned("s1")
    assert sim.hand_overs_from("/run/") == 1
    sim.until_succeeded()


def test_a_run_goes_on_when_a_hand_over_and_its_slot_are_lost() -> None:
    sim = Steps(SharedOrder)
    held = sim.hold(at("c", addresses.SCHEDULER))
    beside = {"long": STEP | on("a") | _SECOND, "next": STEP | on("a") | {"needs": ["long"]}}
    sim.begin(chain(on("b"), on("c")) | beside)
    sim.wait(lambda: bool(held), 5)
    sim.crash("b", back_s=100)
    sim.until_ended(sim.job_of("long"), 2)
    sim.until_spawned("next", _RANK_S / 2)


def test_only_the_owner_extends() -> None:
    sim = Steps()
    held = sim.hold(at("a", "/run/"))
    sim.begin(chain(on("b"), on("c")))
    sim.wait(lambda: bool(held), 5)
    sim.release(held[0], "c", addresses.pipeline_run(sim.run_id))
    sim.until_spawned("s1", _RANK_S / 2)
    assert not sim.hand_overs_from("/run/")


def test_chains_survive_random_faults_and_an_upgrade() -> None:
    outcome = run_seed(2031, order=TempoOrder, kind=ChainCampaign)
    assert not outcome.text
    assert outcome.crashes and outcome.coverage["hand-over with claim"]


# -- placement


def test_a_chosen_scheduler_neither_passes_on_nor_claims_what_does_not_fit() -> None:
    sim = Steps()
    held = sim.hold(at("c", addresses.SCHEDULER))
    sim.begin(chain(on("b"), on("c")))
    sim.wait(lambda: bool(held), 5)
    sim.release(held[0], "b", addresses.SCHEDULER)
    sim.until_spawned("s1", _RANK_S / 2)
    assert not sim.hand_overs_from(at("b", addresses.SCHEDULER))


def test_an_owner_that_lags_does_not_miss_a_cordon() -> None:
    sim = Steps(SharedOrder)
    sim.begin(chain(on("b") | _SECOND, on("a")))
    sim.until_spawned("s0")
    sim.run_for(0.1)
    sim.clients.avoided = {"a"}
    with mock.patch.object(sim.order, "has_quorum", lambda node: node != "a"):
        sim.clients.drain("a", "finish")
        sim.wait(lambda: sim.hand_overs_from() > 0, 2)
        sim.run_for(_JITTER_S)
    sim.run_for(1)
    assert sim.job(sim.job_of("s1")).state == "pending"


def _urgent_job_goes_first(sim: Steps, first: dict, **urgent: object) -> None:
    _occupy(sim, "c")
    sim.begin(chain(first | _SECOND, on("c")))
    sim.until_spawned("s0")
    job_id = sim.submit(priority=90, placement=Placement(node="c"), **urgent)
    sim.until_spawned("s1")
    assert sim.is_spawned(job_id)


def test_a_step_does_not_overtake_a_job_that_waits_for_room() -> None:
    _urgent_job_goes_first(Steps(), on("c"))


def test_a_step_does_not_overtake_a_job_that_gets_its_predecessor_s_permit() -> None:
    first = on("b") | {"concurrency": {"key": "k", "max": 1}}
    _urgent_job_goes_first(Steps(), first, concurrency=(Concurrency("k", 1),))


# -- planted bugs

_SHOWN_BY = {
    "suspicion_ignored": test_a_suspected_owner_is_not_asked,
    "items_handed_over": test_maps_and_plain_jobs_are_not_handed_over,
    "session_unchecked": test_a_finish_does_not_outlive_its_session,
    "long_wait": lambda: test_an_absent_owner_costs_one_more_turn(_freeze_owner),
    "never_alone": lambda: test_a_lost_hand_over_costs_a_turn_and_does_nothing_later(
        at("a", "/run/")
    ),
    "old_view_extends": test_an_owner_that_lags_does_not_miss_a_cordon,
    "anyone_extends": test_only_the_owner_extends,
    "run_waits_not": test_a_repeated_finish_is_extended_once,
    "run_waits_forever": test_a_run_goes_on_when_a_hand_over_and_its_slot_are_lost,
    "ranked_as_full": test_a_step_takes_over_the_last_slot_from_its_predecessor,
    "room_not_taken": test_a_step_takes_over_the_last_slot_from_its_predecessor,
    "usual_node_ignored": test_steps_that_name_their_machine_stay_together,
    "passed_on_again": test_a_chosen_scheduler_neither_passes_on_nor_claims_what_does_not_fit,
    "choice_trusted": test_a_chosen_scheduler_neither_passes_on_nor_claims_what_does_not_fit,
    "backlog_ignored": test_a_step_does_not_overtake_a_job_that_waits_for_room,
    "permit_ignored": test_a_step_does_not_overtake_a_job_that_gets_its_predecessor_s_permit,
    "any_job_claimed": test_tasks_and_jobs_with_permits_are_claimed_later,
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_seen(name: str) -> None:
    with planted(name), pytest.raises((AssertionError, ViolationError)):
        _SHOWN_BY[name]()
