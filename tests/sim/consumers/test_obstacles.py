"""What a partition can't deliver starts no job on a part of its records."""

from __future__ import annotations

import pytest

from actors import limits
from actors.core.consumer.advance import Known, advance
from actors.core.consumer.consumer import consumer_at
from actors.core.consumer.dead_letters import Failure, dead_letter
from actors.core.consumer.input import BatchInput
from actors.core.supervisor.launch import Launch
from actors.core.topic import batch
from actors.core.topic.cursors import move
from actors.core.topic.groups import find_group
from actors.errors import Corrupt, NotFound, TooLarge, Unavailable
from actors.model import keys
from tests.sim.consumers.world import KEY, TOPIC, World


def with_job() -> tuple[World, BatchInput]:
    world = World(0)
    world.is_faulty = False
    world.produce()
    while not world.cursor.job:
        world.decide()
        world.deliver()
    spec = world.state.get(keys.spec(world.cursor.job))
    assert spec is not None
    return world, BatchInput(world.state, world.cursor.job, 1, spec.record.batch)


def test_an_obstacle_pauses_the_partition_and_passes_nothing() -> None:
    world = World(0)
    consumer = consumer_at(world.state, KEY)
    assert consumer is not None
    plan = advance(world.state, consumer, Known(obstacle="damaged"), new_id=str, now_ms=1)
    world.apply(plan.txn)
    assert (world.cursor.paused, world.cursor.offset, world.seen["paused"]) == ("damaged", 0, 1)
    assert not plan.reads


@pytest.mark.parametrize("error", [Corrupt("bad bytes"), NotFound("no topic")])
def test_a_read_that_will_never_succeed_refuses_the_launch(error: Exception) -> None:
    _, reader = with_job()
    first = reader.request()
    reader.fail(Unavailable("no owner"))
    assert reader.request() == first
    reader.fail(error)
    assert reader.is_complete
    assert str(error) in reader.given_to(Launch(argv=("true",))).refusal


def test_no_record_is_taken_in_that_a_job_could_not_be_given() -> None:
    record = batch.Record(0, 0, None, bytes(limits.TOPIC_BATCH_BYTES))
    with pytest.raises(TooLarge, match="in one record"):
        batch.check(batch.encode([record], gzip=True))


def test_a_record_in_a_loop_is_a_new_dead_letter_after_a_reset() -> None:
    world = World(0)

    def letter_id() -> int:
        consumer = consumer_at(world.state, KEY)
        assert consumer is not None
        failure = Failure(0, "loop", "", "", 0, None)
        produce = dead_letter(consumer, failure, batch.Record(0, 0, None, b"1"), TOPIC)
        return batch.header(produce.batch).id

    first = letter_id()
    assert letter_id() == first
    world.apply(move(world.state, find_group(world.state, "orders", "g"), {0: 0}, "reset", 1))
    assert letter_id() != first
