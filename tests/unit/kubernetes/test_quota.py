"""The order in which attempts try again after a quota has refused their Pods."""

import asyncio

from msgspec.structs import replace

from actors.runners.job_supervisor.pools.kubernetes import quota
from actors.runners.job_supervisor.pools.kubernetes.quota import Place, QuotaQueue
from tests.environments.kubernetes.holder import launch_of


def place(key, priority, submitted_ms=0, **demand):
    launch = launch_of("", **demand)
    launch = replace(launch, pool=replace(launch.pool, rank=(priority, submitted_ms)))
    return Place.of(key, launch, asyncio.Event())


def play_round(queue, places, room):
    """Return the keys of the attempts that try, until the queue pauses. `room` of them fit."""
    tried = []
    while woken := [each for each in places if each.wake.is_set()]:
        (turn,) = woken
        turn.wake.clear()
        assert [each for each in places if queue.may_try(each)] == [turn]
        tried.append(turn.order[-1])
        if len(tried) <= room:
            places.remove(turn)
            queue.leave(turn)
        else:
            queue.refused(turn)
    return "".join(tried)


async def next_round(places):
    while not any(each.wake.is_set() for each in places):
        await asyncio.sleep(0)


def test_attempts_try_by_priority_and_a_refusal_holds_back_only_equal_demands(monkeypatch):
    monkeypatch.setattr(quota, "_PAUSE_S", 0)
    places = [place("e", 10), place("c", 50, 1), place("b", 50, 2), place("a", 99)]
    places += [place("G", 90, gpus=1), place("M", 20, memory_bytes=1), place("C", 5, cpu_milli=1)]

    async def play():
        queue = QuotaQueue()
        assert all(map(queue.may_try, places))
        for each in places:
            queue.refused(each)
        for room, expected in ((0, "aGMC"), (3, "aGcbMC"), (9, "bMeC")):
            assert play_round(queue, places, room) == ""
            await next_round(places)
            assert play_round(queue, places, room) == expected
        assert queue.may_try(place("x", 1)) and queue.may_try(place("y", 1))

    asyncio.run(play())


def test_a_new_attempt_lets_the_earlier_ones_try_first_without_a_pause():
    async def play():
        queue, old, new = QuotaQueue(), place("a", 90, gpus=1), place("b", 10)
        queue.refused(old)
        assert not queue.may_try(new)
        assert play_round(queue, [old, new], 0) == "ab"

    asyncio.run(play())


def test_an_attempt_that_ends_passes_its_turn_on():
    async def play():
        queue, places = QuotaQueue(), [place("a", 90), place("b", 50), place("c", 10)]
        queue.refused(places[2])
        assert queue.may_try(places[0]) and not queue.may_try(places[1])
        queue.leave(places[1])
        assert not places[2].wake.is_set()
        queue.leave(places[0])
        assert play_round(queue, places[2:], 1) == "c"

    asyncio.run(play())
