"""Moving, holding and changing jobs under the real scheduler."""

import pytest
from msgspec.structs import replace

from actors import addresses
from actors.core import job
from actors.core.job import steering, task_set
from actors.core.job.files.checkpoint_wait import bound_to
from actors.core.job.work import put
from actors.core.store.txn import Txn
from actors.errors import Conflict
from actors.execution.slot import SlotFree
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.spec import Checkpoint, Concurrency, Placement, Trigger
from actors.model.trigger import ServerJob, ServeSource
from tests.unit.jobs.given import Given
from tests.unit.jobs.gpu_node import GpuNode, card

WHOLE = GpuRequest()


@pytest.fixture
def node():
    return GpuNode(card(0, 24))


def _order(node):
    return list(node.scheduler.explainer.list_queue(50).jobs)


def test_the_latest_move_wins_and_a_priority_undoes_it(node):
    running, a, b, urgent = (node.submit(gpu=WHOLE, priority=each) for each in (50, 50, 0, 100))
    node.steer(a, steering.move_to_front)
    node.steer(b, steering.move_to_front)
    assert _order(node) == [running, b, a, urgent]
    node.steer(b, steering.update, priority=0)
    node.end(running)
    assert _order(node) == [a, urgent, b]
    node.steer(b, steering.update, priority=89)
    node.end(a, "preempted")
    assert _order(node) == [urgent, a, b]


def test_a_move_counts_behind_a_concurrency_key(node):
    holder, *waiting = (node.submit(concurrency=(Concurrency("k", 1),)) for _ in range(3))
    node.steer(waiting[1], steering.move_to_front)
    assert _order(node) == [holder, *waiting[::-1]]
    node.end(holder)
    assert list(node.running()) == [waiting[1]]


def test_a_key_passes_on_together_with_the_room_of_its_holder(node):
    key = (Concurrency("k", 1),)
    holder, _ = node.submit(concurrency=key, gpu=WHOLE), node.submit(concurrency=key)
    urgent = node.submit(concurrency=key, gpu=WHOLE, priority=95)
    node.given.finish(attempt := keys.attempt(holder, 0, 1), "succeeded")
    node.settle()
    node.host.tell(addresses.SCHEDULER, SlotFree(0, attempt))
    node.settle()
    assert list(node.running()) == [urgent]


def test_a_job_keeps_its_turn_at_a_key_while_another_job_makes_room(node):
    key = (Concurrency("k", 1),)
    training = node.submit(gpu=WHOLE, checkpoint=Checkpoint())
    holder, _ = node.submit(concurrency=key), node.submit(concurrency=key)
    urgent = node.submit(concurrency=key, gpu=WHOLE, priority=95, preempt=True)
    node.end(holder)
    node.end(training, "preempted")
    assert list(node.running()) == [urgent]


@pytest.mark.parametrize("tasks", [1, 2])
def test_a_held_job_is_passed_over_and_returns_to_its_place(node, tasks):
    running, held = node.submit(gpu=WHOLE), node.submit(gpu=WHOLE, tasks=tasks)
    if txn := task_set.advance(node.given.state, held, node.given.now):
        node.given.commit(txn)
    second, third = node.submit(gpu=WHOLE), node.submit(gpu=WHOLE)
    assert node.steer(held, steering.hold) == ["jobd:job:held"]
    assert _order(node) == [running, second, third, held]
    node.restart()
    node.end(running)
    node.settle(7200)
    assert node.steer(held, steering.release) == ["jobd:job:released"]
    node.end(second)
    assert list(node.running()) == [held]


def test_no_clock_runs_during_a_hold(node):
    job_id = node.submit(checkpoint=Checkpoint(wait_ms=9_000), schedule_timeout_ms=5_000)
    given = node.given
    node.steer(job_id, steering.hold)
    node.end(job_id, "preempted")
    assert job.due_at(given.state, keys.job(job_id)) is None
    node.settle(3600)
    given.commit(given.try_steer(job_id, steering.release))
    record = given.job(job_id)
    assert (
        bound_to(given.state, job_id, record, 0, record, node.spec(job_id)).until_ms
        == given.now + 9_000
    )


def test_a_release_restarts_the_schedule_timeout(node):
    _, job_id = (node.submit(gpu=WHOLE, schedule_timeout_ms=5_000) for _ in "ab")
    given = node.given
    node.steer(job_id, steering.hold)
    assert job.due_at(given.state, keys.job(job_id)) is None
    node.settle(3600)
    given.commit(given.try_steer(job_id, steering.release))
    assert job.due_at(given.state, keys.job(job_id)) == given.now + 5_000


def test_a_held_job_cancels_no_holder_of_its_key(node):
    _, held = (node.submit(concurrency=(Concurrency("k", 1, "cancel_running"),)) for _ in "ab")
    node.steer(held, steering.hold)
    assert job.due_at(node.given.state, keys.job(held)) is None


@pytest.mark.parametrize(
    ("spec", "change", "values", "error"),
    [
        ({}, steering.hold, {}, "has no checkpoint"),
        ({}, steering.move_to_front, {}, "already running"),
        ({"server": ServerJob(ServeSource(port=80), 1)}, steering.hold, {}, "belongs to a server"),
        ({"placement": Placement(pool="p")}, steering.hold, {}, "handed over to pool p"),
        ({"placement": Placement(pool="p")}, steering.update, {"timeout_ms": 9_000}, "pool p"),
        ({"total_timeout_ms": 5_000}, steering.update, {"timeout_ms": 9_000}, "total_timeout"),
        ({}, steering.update, {"timeout_ms": 1_000}, "already run for more than 1s"),
    ],
)
def test_a_change_that_can_not_take_effect_is_refused(node, spec, change, values, error):
    given = node.given
    attempt = given.claim(job_id := given.accept(**spec))
    given.now += 2_000
    with pytest.raises(Conflict, match=error):
        given.try_steer(job_id, change, **values)
    given.finish(attempt)
    with pytest.raises(Conflict, match="already finished"):
        given.try_steer(job_id, change, **values)


def test_a_job_that_waits_for_its_time_can_not_be_next(node):
    with pytest.raises(Conflict, match="not in the queue yet"):
        node.steer(node.submit(trigger=Trigger(delay_ms=60_000)), steering.move_to_front)


def test_a_timeout_is_refused_if_the_supervisor_would_miss_it():
    given = Given()
    attempt = given.claim(job_id := given.accept())
    earlier = replace(given.state.get(attempt).record, can_set_timeout=False)
    given.commit(Txn((), (put(attempt, earlier),)))
    with pytest.raises(Conflict, match="before the upgrade"):
        given.try_steer(job_id, steering.update, timeout_ms=9_000)
    given.lose_node()
    with pytest.raises(Conflict, match="which is away"):
        given.try_steer(job_id, steering.update, timeout_ms=9_000)
