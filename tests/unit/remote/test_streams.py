"""Methods that yield: items with credit, from threads and from the loop."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Iterator

import pytest

import actors
from actors import limits
from actors.user.host.feed import ITEMS_AHEAD
from actors.user.process import process
from actors.user.values.packing import pack_arguments
from tests.integration.node_process import until
from tests.unit.remote import plain
from tests.unit.remote.actor_classes import Counter, Serial, Sleeper
from tests.unit.remote.plain import Unlike

pytestmark = pytest.mark.slow  # each actor is a process


@pytest.mark.parametrize("cls", [Counter, Sleeper])
def test_items_come_in_order(cls: actors.ActorClass[object]) -> None:
    actor = cls.remote()
    assert list(actor.below.remote(500)) == list(range(500))
    assert list(actor.below.remote(0)) == []

    async def main() -> list[int]:
        return [item async for item in actor.below.remote(300)]

    assert asyncio.run(main()) == list(range(300))


@pytest.mark.parametrize("item", ["", "word", b"", {}, 7, [1]])
def test_get_refuses_an_item_and_says_that_it_is_no_ref(item: object) -> None:
    with pytest.raises(TypeError, match="a method that yields gives you its values") as raised:
        actors.get(item)
    assert repr(item).strip("[]") in str(raised.value)


def test_what_breaks_a_generator_comes_after_its_items() -> None:
    stream = Counter.remote().break_at.remote(40)
    items = []
    with pytest.raises(Unlike):
        for item in stream:
            items.append(item)  # noqa: PERF402
    assert items == list(range(40))


class Endless:
    def count(self) -> Iterator[int]:
        try:
            while True:
                yield plain.count("made") - 1
        finally:
            plain.count("closed")

    def after(self) -> bool:
        return plain.gate("closed").exists()


def test_a_generator_is_no_further_ahead_than_its_credit_and_ends_with_its_reader() -> None:
    endless = actors.remote(Endless).remote()
    with contextlib.closing(endless.count.remote()) as stream:
        assert next(stream) == 0
        until(lambda: plain.gate("made").stat().st_size >= limits.STREAM_ITEMS)
        time.sleep(0.1)  # time to run too far ahead
        # The reader and the keeper each have a batch and its credit, and the actor has a feed.
        assert plain.gate("made").stat().st_size <= 4 * limits.STREAM_ITEMS + ITEMS_AHEAD + 1
    assert endless.after.remote().get(timeout=60)


def test_a_stream_that_is_forgotten_half_way_is_closed() -> None:
    sleeper = Serial.remote()
    assert next(sleeper.below.remote(10_000)) == 0
    assert sleeper.ended.remote().get(timeout=20) == 1


def test_a_stream_ends_with_its_actor() -> None:
    sleeper = Serial.remote()
    stream = sleeper.below.remote(10_000)
    assert next(stream) == 0
    actors.kill(sleeper)
    with pytest.raises(actors.ActorDied):
        list(stream)


def test_a_closed_stream_closes_the_async_generator() -> None:
    sleeper = Serial.remote()
    stream = sleeper.below.remote(10_000)
    assert next(stream) == 0
    stream.close()
    assert sleeper.ended.remote().get(timeout=60) == 1


def test_a_stream_takes_refs_but_no_timeout() -> None:
    counter = Counter.remote()
    assert list(counter.below.remote(counter.add.remote(2))) == [0, 1]
    with pytest.raises(TypeError):
        counter.below.options(timeout=1)
    with pytest.raises(actors.JobdError, match="stream"):
        process().calls.call(counter._address, "below", pack_arguments((1,), {}, ""), None).get(
            timeout=60
        )
