"""A reused worker keeps its GPU between calls, and is a tenant of the planner meanwhile."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import cycle

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.cluster import node_state
from actors.core.gpu.cards import Cards
from actors.core.gpu.measurement import Measured, Process, Reading
from actors.core.gpu.owner import Running
from actors.core.job import steering
from actors.core.job.work import load_job, put
from actors.core.placement import Candidate, place
from actors.core.scheduling.worker_calls import marked, with_workers
from actors.core.store.txn import Txn
from actors.core.supervisor.attempt_mark import mark_of
from actors.model import keys
from actors.model.gpu import GpuGrant, GpuRequest, GpuWorker
from actors.model.node import NodeRecord
from actors.model.spec import Checkpoint, Resources
from actors.model.trigger import ServeSource
from tests.sim.jobs.worker_node import WorkerNode
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import GIB

pytestmark = pytest.mark.sampled

WHOLE = GpuRequest()


def share(gib: int) -> GpuRequest:
    return GpuRequest(1, gib * GIB, "shared")


def warm(**spec) -> WorkerNode:
    node = WorkerNode()
    node.answer(node.call(**spec))
    return node


def leaving(node: WorkerNode) -> list[GpuWorker]:
    return [each for each in node.workers.values() if each.is_leaving]


def test_a_queue_of_calls_takes_over_one_worker_without_a_plan():
    node = warm()
    calls = [node.call() for _ in range(3)]
    for call in calls:
        assert list(node.running()) == [call]
        node.answer(call)
    assert (node.loads, leaving(node)) == (1, [])


def test_a_job_starts_only_after_the_worker_has_exited_and_no_call_slips_in():
    node = warm()
    job = node.submit(gpu=WHOLE)
    node.call()
    node.settle(3)
    assert not node.running()
    assert node.why(job)["preempting"].startswith("the idle worker of embed is exiting")
    node.exit(*leaving(node))
    assert list(node.running()) == [job]


def test_an_idle_server_gives_way_although_the_job_is_no_rival_of_an_idle_worker():
    node = warm()
    node.define("s", ServeSource(port=80, idle_ms=3_600_000), resources=Resources(5000))
    server = node.start("s")
    node.settle(12)
    node.submit(resources=Resources(5000))
    node.settle(3)
    assert load_job(node.given.state, server).is_leaving and not leaving(node)


def test_a_job_that_fits_beside_a_worker_leaves_it_alone():
    node = warm(gpu=share(8))
    job, call = node.submit(gpu=share(16)), node.call(gpu=share(8))
    assert (set(node.running()), leaving(node)) == ({job, call}, [])


def test_only_the_worker_with_the_longest_idle_time_gives_way():
    node = warm(function="old", gpu=share(8))
    node.answer(node.call("new", gpu=share(8)))
    node.submit(gpu=share(12))
    assert [each.pid for each in leaving(node)] == [1]


def test_queued_calls_keep_the_worker_only_until_it_is_a_jobs_turn():
    node = WorkerNode()
    first, second, job, third = node.call(), node.call(), node.submit(gpu=WHOLE), node.call()
    node.answer(first)
    node.answer(second)
    node.exit(*leaving(node))
    assert (list(node.running()), node.pending(), node.loads) == ([job], {third}, 1)


def serve_in_turns(node: WorkerNode, functions: Iterable[str], gpu: GpuRequest, until: str) -> int:
    """Keep calls queued, and end one call at a time. Return the seconds until a job starts."""
    names = cycle(functions)
    for second in range(0, 600, 5):
        while len(node.pending()) < 5:
            node.call(next(names), gpu)
        for worker in leaving(node):
            node.exit(worker)
        if until in node.running():
            return second
        if served := [each for each in sorted(node.running()) if node.give_worker(each)]:
            node.answer(served[0])
        node.settle(5)
    pytest.fail("the calls have kept the GPU")


@pytest.mark.slow
@pytest.mark.parametrize("gpu", [WHOLE, share(12), share(8)])
@pytest.mark.parametrize("functions", ["b", "ab", "aabb", "aaabbb"])
def test_functions_that_evict_each_other_let_a_training_ahead_of_them_start(functions, gpu):
    node = WorkerNode()
    for _ in range(3):
        node.call("b", gpu)
    training = node.submit(gpu=WHOLE)
    assert serve_in_turns(node, functions, gpu, until=training) < 120


def test_a_call_evicts_no_worker_while_a_job_ahead_has_waited_long_for_calls():
    node = WorkerNode()
    first, second = node.call(gpu=share(12)), node.call(gpu=share(12))
    node.give_worker(second)
    training, call = node.submit(gpu=WHOLE), node.call("rank", share(12))
    node.settle(61)
    node.answer(first)
    assert not leaving(node)
    assert node.why(call)["reserved"].endswith("gets the resources first")
    node.answer(second)
    for worker in leaving(node):
        node.exit(worker)
    assert list(node.running()) == [training]


def test_a_call_evicts_a_worker_while_the_job_ahead_waits_for_another_job():
    node = warm(gpu=share(12))
    other, _ = node.submit(gpu=share(12)), node.submit(gpu=WHOLE)
    node.settle(61)
    call = node.call("rank", share(12))
    node.exit(*leaving(node))
    assert set(node.running()) == {other, call}


def test_a_less_important_job_waits_for_a_gap_between_calls():
    node = warm(priority=70)
    job = node.submit(gpu=WHOLE)
    for _ in range(3):
        node.settle(limits.GPU_WORKER_YIELD_S - 2)
        node.answer(node.call(priority=70))
    assert node.why(job)["worker"].startswith("the idle worker of embed gives way once it has had")
    assert not leaving(node)
    node.settle(limits.GPU_WORKER_YIELD_S + 1)
    assert leaving(node)


@pytest.mark.parametrize("priority", [70, 95])
def test_a_job_that_was_moved_to_the_front_waits_for_no_gap(priority):
    node = warm(priority=priority)
    job = node.submit(gpu=WHOLE)
    assert not leaving(node)
    node.steer(job, steering.move_to_front)
    assert leaving(node)


@pytest.mark.slow
def test_a_worker_stays_warm_towards_the_job_that_its_call_interrupted():
    node = WorkerNode()
    training = node.submit(gpu=WHOLE, checkpoint=Checkpoint())
    call = node.call(priority=90, preempt=True)
    node.obey(training)
    node.answer(call)
    node.settle(60)
    assert "has had no call for 5m" in node.why(training)["worker"]
    node.answer(node.call(priority=90, preempt=True))
    assert (node.loads, leaving(node)) == (1, [])
    node.exit(*node.idle_workers)
    assert list(node.running()) == [training]


@pytest.mark.slow
@pytest.mark.parametrize("preempt", [True, False])
def test_no_worker_keeps_a_job_waiting_beyond_the_default_idle_time(preempt):
    node = WorkerNode() if preempt else warm(priority=95)
    training = node.submit(gpu=WHOLE, checkpoint=Checkpoint())
    if preempt:
        call = node.call(priority=90, preempt=True)
        node.obey(training)
        node.answer(call)
    node.settle(limits.REUSED_WORKER_IDLE_S - 10)
    assert not leaving(node)
    node.settle(12)
    node.exit(*leaving(node))
    assert list(node.running()) == [training]


@pytest.mark.parametrize("state", ["yielding", "cordoned", "lost"])
def test_a_gpu_that_takes_no_jobs_ends_a_worker_after_its_call(state):
    node = warm()
    call = node.call()
    node.measure("GPU-0", state=state)
    assert not leaving(node)
    node.answer(call)
    assert leaving(node)


def test_a_drain_ends_an_idle_worker():
    node = warm()
    given = node.given
    given.commit(Txn((), (put(keys.node(NODE), NodeRecord(name="pc")),), now_ms=given.now))
    given.commit(node_state.drain(given.state, NODE, "finish", by_ms=0, now_ms=given.now))
    node.settle()
    assert leaving(node)


def test_a_call_goes_to_the_node_that_has_its_worker():
    node = warm(gpu=share(8))
    spec, own = node.spec(keys.attempt_parts(node.idle_workers[0].call)[0]), node.scheduler.room
    fuller = own.less(replace(spec, backend={}), [GpuGrant("GPU-0", 8 * GIB)], slots=0)
    other = fuller._replace(capacity=own.capacity._replace(node="other"), workers=())
    placed = place([Candidate(job_id, 0, spec) for job_id in "ab"], [other, own], 2)
    assert [each.nodes[0] for each in placed] == [NODE, "other"]


@pytest.mark.parametrize("shows_processes", [True, False])
def test_a_busy_worker_and_its_child_are_no_other_program(shows_processes):
    cards, grants = Cards(headroom_bytes=0, foreign="evict"), (GpuGrant("GPU-0", 24 * GIB, True),)
    for second in range(200):
        call = keys.attempt(f"call{second}", 0, 1)
        worker = GpuWorker("worker/1", 7, "kind", grants, call)
        own = Process(7, "python", 10 * GIB, mark_of("a call that is over"), 90, (7, 1))
        child = Process(8, "python", 10 * GIB, mark_of("its first call"), 9, (8, 7, 1))
        processes = (own, child) if shows_processes else None
        reading = Reading(
            uuid="GPU-0",
            index=0,
            name="RTX",
            memory_bytes=24 * GIB,
            used_bytes=20 * GIB,
            busy_percent=99,
            processes=processes,
        )
        running = {mark_of(call): Running(call, grants)} if second % 2 else {}
        cards.measured(
            Measured("580", marked([reading], {7: worker.key})),
            with_workers(running, {worker: call if running else ""}),
            second * 1000,
        )
        (card,) = cards.present
        assert (card.state, card.foreign_bytes, card.unreturned_bytes) == ("ok", 0, 0)
