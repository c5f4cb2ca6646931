"""On a node alone one commit makes a job and claims it, also behind the end of a step."""

from __future__ import annotations

from typing import Any

import pytest

from actors import addresses
from actors.core import job
from actors.core.define.request import DefineRequest
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Committed, Conflict, exists, with_checks
from actors.model import keys
from actors.model.resources import Resources
from actors.model.spec import Concurrency, Trigger
from actors.store.replica_messages import DiskRoom, ExtendTxn, HandOver
from jobd.api.gateway import RequestKey
from tests.sim.node.driving import ask, events, started, state_of, submit
from tests.sim.node.simulation import Simulation
from tests.unit.jobs.gpu_node import SLOTS, GpuNode
from tests.unit.jobs.joint_commits import offer, starts_at_once


def test_jobs_start_as_they_are_accepted_while_a_slot_is_free() -> None:
    node = GpuNode()
    assert [starts_at_once(node) for _ in range(SLOTS + 1)] == [True] * SLOTS + [False]


@pytest.mark.parametrize(
    "spec",
    [
        {"trigger": Trigger(delay_ms=60_000)},
        {"tasks": 2},
        {"concurrency": (Concurrency("k", 1),)},
        {"resources": Resources(cpu_milli=9000)},
        {"type": "container"},  # which this node can't run
    ],
    ids=lambda spec: next(iter(spec)),
)
def test_what_has_to_be_placed_first_is_only_accepted(spec: dict[str, Any]) -> None:
    assert not starts_at_once(GpuNode(), **spec)


def test_a_new_job_passes_one_that_does_not_fit() -> None:
    node = GpuNode()
    node.submit(resources=Resources(cpu_milli=9000))
    assert starts_at_once(node)


def test_the_room_of_a_step_that_ends_goes_to_a_job_that_has_waited() -> None:
    node = GpuNode()
    first, *_, waiting = (node.submit() for _ in range(SLOTS + 1))
    attempt, state = keys.attempt(first, 0, 1), node.given.state
    finish = job.finish(state, attempt, job.Ending("succeeded", "exit"), now_ms=0, rand=0)
    assert finish is not None
    both = ViewAfter(state, finish).extend(node.given.try_accept(argv=("true",)))
    assert both is not None
    node.host.ask(addresses.SCHEDULER, ExtendTxn(both, frees=attempt))
    node.settle()
    assert waiting in node.running()
    assert node.pending() == {job.only_new_job(both)}


def test_a_hand_over_that_claims_nothing_lends_its_room_to_no_other_claim() -> None:
    node = GpuNode()
    first, *_ = (node.submit(resources=Resources(cpu_milli=1)) for _ in range(SLOTS))
    attempt = keys.attempt(first, 0, 1)
    too_large = node.given.try_accept(argv=("true",), resources=Resources(cpu_milli=9000))
    node.host.ask(addresses.SCHEDULER, HandOver(too_large, frees=attempt, is_placed=True))
    node.settle()
    assert node.scheduler.room.capacity.slots_free == 0


def test_jobs_that_come_together_take_no_more_slots_than_there_are() -> None:
    node = GpuNode()
    for _ in range(SLOTS + 3):
        offer(node, node.given.try_accept(argv=("true",)))
    node.settle()
    assert (len(node.running()), len(node.pending())) == (SLOTS, 3)


def test_an_accept_that_conflicts_gives_its_slot_back() -> None:
    node = GpuNode()
    answer = offer(node, with_checks(node.given.try_accept(), [exists("kv/none")]))
    node.settle()
    assert isinstance(answer.get(), Conflict)
    assert node.scheduler.room.capacity.slots_free == SLOTS


def test_two_copies_of_a_request_take_one_slot() -> None:
    node = GpuNode()
    txn = node.given.try_accept(argv=("true",))
    answers = [offer(node, txn), offer(node, txn)]
    node.settle()
    assert [type(answer.get()) for answer in answers] == [Committed, Conflict]
    assert node.scheduler.room.capacity.slots_free == SLOTS - 1


def _types_by_commit(sim: Simulation) -> list[list[str]]:
    commits: dict[int, list[str]] = {}
    for event in events(sim):
        if event.type.startswith(("jobd:job:", "jobd:step:", "jobd:pipeline:completed")):
            commits.setdefault(event.revision, []).append(event.type.removeprefix("jobd:"))
    return list(commits.values())


def test_a_job_on_an_idle_node_takes_two_commits() -> None:
    sim = started()
    sim.machine.host.run_for(1.0)
    key = keys.job(submit(sim).job_id)
    assert sim.run_until(lambda: state_of(sim, key) == "succeeded", 10.0)
    assert _types_by_commit(sim) == [["job:submitted", "job:started"], ["job:completed"]]


def _begin_chain(sim: Simulation) -> str:
    step = {"type": "command", "cmd": "500:0"}
    read = pipeline_from_mapping(
        {"name": "p", "jobs": {"a": step, "b": {**step, "needs": ["a"]}}}, now_ms=0
    )
    pipelines = sim.node.gateway.pipelines
    ask(sim, sim.node.gateway.definitions.put(DefineRequest("p", read, "me")))
    request = RequestKey("me", "one", "hash")
    return keys.run(ask(sim, pipelines.trigger("p", {}, principal="me", request=request))[1])


def test_one_commit_lies_between_two_steps() -> None:
    sim = started()
    run = _begin_chain(sim)
    assert sim.run_until(lambda: state_of(sim, run) == "succeeded", 10.0)
    begin, end = (
        ["job:submitted", "step:started", "job:started"],
        ["job:completed", "step:completed"],
    )
    assert _types_by_commit(sim) == [begin, end + begin, [*end, "pipeline:completed"]]


def test_a_step_ends_by_itself_when_what_follows_it_is_refused() -> None:
    sim = started()
    run, state = _begin_chain(sim), sim.node.state
    assert sim.run_until(lambda: state.count("attempt") == 1, 10.0)
    sim.machine.host.tell(addresses.REPLICA, DiskRoom(there=False))
    assert sim.run_until(lambda: state.count("attempt") == 0, 0.9)
    assert [entry.record.state for _, entry in state.scan("job/")] == ["succeeded"]
    sim.machine.host.tell(addresses.REPLICA, DiskRoom(there=True))
    assert sim.run_until(lambda: state_of(sim, run) == "succeeded", 10.0)
