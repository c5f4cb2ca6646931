"""The order in which jobs start when they take hours, and after an interruption."""

import msgspec
import pytest

from actors.core.scheduling.explain import explain
from actors.model import keys
from actors.model.codec import decode
from actors.model.gpu import GpuRequest
from actors.model.job import Job, Task
from actors.model.spec import Checkpoint, Concurrency, NodeLost, Retry
from tests.unit.jobs.gpu_node import GIB, SLOTS, GpuNode, card

HOUR_S = 3600
WHOLE = GpuRequest()


@pytest.mark.parametrize("gpu", [WHOLE, None])
def test_no_wait_lifts_a_job_to_the_urgent_priorities(gpu):
    node = GpuNode(card(0, 24))
    running, *_ = node.submit(gpu=gpu), *(node.submit() for _ in range(SLOTS - 1))
    bulk, urgent = node.submit(gpu=gpu, priority=89), node.submit(gpu=gpu, priority=90)
    node.settle(12 * HOUR_S)
    most_urgent = node.submit(gpu=gpu, priority=91)
    for next_ in (most_urgent, urgent, bulk):
        node.end(running)
        assert next_ in node.running()
        running = next_


@pytest.mark.parametrize("gpu", [WHOLE, GpuRequest(1, 20 * GIB, "shared")])
def test_waiting_for_a_gpu_counts_a_point_an_hour(gpu):
    node = GpuNode(card(0, 24))
    running, old = node.submit(gpu=WHOLE), node.submit(gpu=WHOLE, priority=0)
    node.settle(2.5 * HOUR_S)
    order = node.submit(gpu=gpu, priority=3), old, node.submit(gpu=gpu, priority=2)
    assert [node.scheduler._waiting.ahead_of(each, 0) for each in order] == [0, 1, 2]
    for next_ in order:
        node.end(running)
        assert list(node.running()) == [next_]
        running = next_


def test_gpu_jobs_behind_a_concurrency_key_age_by_the_hour_too():
    node = GpuNode(card(0, 24), card(1, 24))
    keyed = {"gpu": WHOLE, "concurrency": (Concurrency("k", 1),)}
    running, old, new = (node.given.accept(priority=each, **keyed) for each in (80, 0, 50))
    node.given.put_job(old, eligible_ms=node.given.now - 2 * HOUR_S * 1000)
    node.settle()
    node.end(running)
    assert list(node.running()) == [new]


def test_a_gpu_job_keeps_its_turn_for_a_slot_beside_cpu_jobs():
    node = GpuNode(card(0, 24), card(1, 24))
    running = [node.submit() for _ in range(SLOTS)]
    old = node.submit(gpu=WHOLE, priority=0)
    node.settle(2 * HOUR_S)
    cpu, new = node.submit(priority=60), node.submit(gpu=WHOLE)
    for next_ in (new, old, cpu):
        node.end(running.pop())
        assert next_ in node.running()


@pytest.mark.parametrize("outcome", ["preempted", "lost"])
def test_an_interrupted_job_keeps_its_place(outcome):
    node = GpuNode(card(0, 24))
    first, *_ = [node.submit(gpu=WHOLE, node_lost=NodeLost(0, "requeue")) for _ in range(3)]
    for _ in range(2):
        node.settle(2 * HOUR_S)
        node.end(first, outcome)
        assert list(node.running()) == [first]


def test_a_job_that_has_failed_goes_to_the_back():
    node = GpuNode(card(0, 24))
    first, second, third = [node.submit(gpu=WHOLE, retry=Retry(2)) for _ in range(3)]
    node.settle(HOUR_S)
    node.end(first, "preempted")
    node.end(first, "failed")
    node.given.due(keys.job(first))
    node.end(second)
    assert list(node.running()) == [third]


def test_the_explanation_of_an_interrupted_job_leads_with_the_present():
    node = GpuNode(card(0, 24))
    job_id = node.submit(gpu=WHOLE, checkpoint=Checkpoint())
    node.measure("GPU-0", state="yielding")
    node.end(job_id, "preempted", reason="evicted", detail="a game is using it")
    why = explain(node.given.state, job_id, node.scheduler.rooms, node.given.now)
    assert (why["reason"], why["detail"]) == ("", "")
    assert [each["code"] for each in why["reasons"]] == ["no_room", "interrupted"]
    assert why["reasons"][-1]["message"] == "attempt 1 was interrupted (a game is using it)"


def test_the_records_of_version_0_3_open():
    task = ["pending", 5, 0, 0, 0, 0, 5, "", "", 0, []]
    whole = [*task, "a", "command", 4, 0, False, 1, 50, {}, None, *[""] * 4, None, "", "", "", 0]
    common = {"state": "pending", "since_ms": 5, "eligible_ms": 5}
    assert decode("task", b"\1" + msgspec.msgpack.encode(task)) == Task(**common)
    assert decode("job", b"\1" + msgspec.msgpack.encode(whole)) == Job(
        name="a", type="command", submitted_ms=4, **common
    )
