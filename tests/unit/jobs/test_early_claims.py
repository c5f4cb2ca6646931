"""A claim that is submitted right behind the finish of the attempt whose room it takes."""

from __future__ import annotations

from typing import Any

import pytest

from actors import addresses
from actors.core.job import Ending, finish, frees_room_early
from actors.core.store.txn import exists, with_checks
from actors.model import keys
from actors.model.job import Outcome
from actors.model.spec import Concurrency, JobSpec
from actors.store.replica_messages import ExtendTxn
from tests.sim.node.driving import started, submit, with_
from tests.unit.jobs.gpu_node import SLOTS, GpuNode


def _full_node(waiting: int = 1) -> tuple[GpuNode, list[str], list[str]]:
    """Return a node whose slots are all in use, its running jobs and those that wait."""
    node = GpuNode()
    jobs = [node.submit() for _ in range(SLOTS + waiting)]
    return node, jobs[:SLOTS], jobs[SLOTS:]


def _finish(node: GpuNode, job_id: str, *, commits: bool = True) -> None:
    """Do as a slot that has not yet let go of its attempt."""
    attempt = keys.attempt(job_id, 0, 1)
    txn = finish(node.given.state, attempt, Ending("succeeded", "exit"), now_ms=0, rand=0)
    assert txn is not None
    txn = with_checks(txn, [] if commits else [exists("kv/none")])
    node.host.ask(addresses.SCHEDULER, ExtendTxn(txn, frees=attempt))
    node.settle()


def test_the_next_job_starts_before_the_slot_is_free() -> None:
    node, running, waiting = _full_node(waiting=2)
    _finish(node, running[0])
    assert node.pending() == {waiting[1]}


def test_after_a_finish_that_failed_the_claim_is_tried_once_and_then_waits_for_the_slot() -> None:
    node, running, waiting = _full_node()
    replica = node.host.cells[addresses.REPLICA]
    before = replica.handled
    _finish(node, running[0], commits=False)
    assert node.pending() == set(waiting)
    assert replica.handled == before + 2
    node.end(running[0])
    assert node.pending() == set()


def test_attempts_that_are_not_let_go_stop_the_claims_when_the_actors_are_used_up() -> None:
    node, running, waiting = _full_node(waiting=SLOTS + 1)
    for job_id in (*running, waiting[0]):
        _finish(node, job_id)
    assert node.pending() == {waiting[-1]}


def test_a_whole_node_starts_a_job_while_the_actors_of_all_its_slots_hold_one() -> None:
    sim = started(3)
    slots = sim.node.actor(addresses.SCHEDULER).room.capacity.slots_total
    for _ in range(slots + 1):
        submit(sim, with_(argv=("2000:0",)))
    assert sim.run_until(lambda: addresses.slot(slots) in sim.machine.host.cells, 10.0)


@pytest.mark.parametrize(
    ("spec", "outcome", "is_early"),
    [
        ({}, "succeeded", True),
        ({}, "failed", True),
        ({}, "preempted", False),
        ({"concurrency": (Concurrency("k", 1),)}, "succeeded", False),
        ({"type": "js"}, "succeeded", True),
        ({"type": "container"}, "succeeded", False),
    ],
)
def test_which_ends_free_their_room_early(
    spec: dict[str, Any], outcome: Outcome, is_early: bool
) -> None:
    whole = JobSpec(**{"name": "a", "type": "command", **spec})
    assert frees_room_early(whole, Ending(outcome, "exit")) == is_early
