"""`map`, `filter`, `reduce` and `join`: the same results as Pykka's, in real refs."""

from __future__ import annotations

import asyncio
import operator
import threading
from collections.abc import Callable
from typing import Any

import pykka
import pytest

import actors
from actors.runtime import LoopFuture
from actors.user.departures import Departures
from tests.unit.remote.actor_classes import Counter, Gate, open_gate, until_it_runs

pytestmark = pytest.mark.slow  # each actor is a process

COMBINATIONS: dict[str, Callable[[Any, Any], Any]] = {
    "map": lambda first, _: first.map(len),
    "filter": lambda first, _: first.filter(lambda n: n > 1),
    "reduce": lambda first, _: first.reduce(operator.add),
    "reduce from": lambda first, _: first.reduce(operator.add, 10),
    "join": lambda first, second: second.join(first, second),
    "chain": lambda first, second: first.map(sum).join(second).map(tuple),
    "failing function": lambda first, _: first.map(int).map(str),
}
KINDS: list[Callable[[], Any]] = [LoopFuture, lambda: actors.Ref("/nobody", 0)]


def outcome(make: Callable[[], Any], combination: str, value: Any, *, is_early: bool) -> Any:
    first, second = make(), make()

    def settle() -> None:
        second.set("other")
        if isinstance(value, Exception):
            first.set_exception((type(value), value, None))
        else:
            first.set(value)

    if is_early:
        settle()
    combined = COMBINATIONS[combination](first, second)
    assert type(combined) is type(first)
    if not is_early:
        settle()
    try:
        return combined.get(timeout=60)
    except (KeyError, TypeError) as error:
        return repr(error)


@pytest.mark.parametrize("combination", COMBINATIONS)
def test_the_results_are_pykkas(combination: str) -> None:
    for value in ([1, 2, 3], [], 5, KeyError("lost")):
        expected = outcome(pykka.ThreadingFuture, combination, value, is_early=False)
        for make in KINDS:
            assert outcome(make, combination, value, is_early=False) == expected
            assert outcome(make, combination, value, is_early=True) == expected


def test_a_mapped_ref_works_wherever_a_ref_does() -> None:
    gate, counter = Gate.remote(), Counter.remote()
    mapped = gate.wait.remote("mapped").map(lambda n: n * 10)
    as_argument = counter.add.remote(mapped)
    assert actors.wait([mapped], timeout=0) == ([], [mapped])
    open_gate("mapped")

    async def awaited() -> Any:
        return await mapped.join(as_argument)

    assert asyncio.run(awaited()) == actors.get([mapped, as_argument]) == [10, 10]


def test_a_function_may_wait_for_another_call_and_runs_once() -> None:
    gate, counter = Gate.remote(), Counter.remote()
    mapped = gate.wait.remote("nested").map(lambda n: counter.add.remote(n).get())
    open_gate("nested")
    assert list(pykka.get_all([mapped, mapped], timeout=60)) == [1, 1]


def test_a_call_that_waited_for_a_mapped_ref_departs_on_the_loop(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    threads, depart = [], Departures._depart

    def noted(*arguments: Any) -> None:
        threads.append(threading.get_ident())
        depart(*arguments)

    monkeypatch.setattr(Departures, "_depart", noted)
    late: actors.Ref[int] = actors.Ref("/nobody", 0)
    added = Counter.remote().add.remote(late.map(abs))
    Counter.remote().add.remote().get(timeout=60)  # the first call is held by now
    late.set(-2)
    assert (added.get(timeout=60), {*threads}) == (2, {actors.Ref.loop_thread})


def test_cancelling_a_mapped_ref_cancels_its_call() -> None:
    gate = Gate.remote()
    gate.wait.remote("cancelled")
    mapped = gate.wait.remote("cancelled").map(str)
    until_it_runs(gate, waiting=1)
    assert actors.cancel(mapped)
    with pytest.raises(actors.Cancelled):
        mapped.get(timeout=60)
    open_gate("cancelled")


def test_only_a_ref_can_wait_for_a_future_of_pykka() -> None:
    foreign: pykka.Future[str] = pykka.ThreadingFuture()
    joined = Counter.remote().add.remote().join(foreign)
    foreign.set("late")
    assert joined.get(timeout=60) == [1, "late"]
    with pytest.raises(TypeError, match="expected a future"):
        LoopFuture().join(foreign)


def test_a_join_of_thousands_needs_no_deep_stack() -> None:
    futures = [LoopFuture[int]() for _ in range(5_000)]
    joined = futures[0].join(*futures[1:])
    for number, future in reversed(list(enumerate(futures))):
        future.set(number)
    assert joined.get(timeout=0) == list(range(5_000))


@pytest.mark.parametrize("make", KINDS)
@pytest.mark.parametrize("caught", [pykka.Timeout, actors.AskTimeout])
def test_a_timeout_is_caught_as_in_either_library(
    make: Callable[[], Any], caught: type[Exception]
) -> None:
    with pytest.raises(caught, match="no response within 0 s"):
        pykka.get_all([make().map(str)], timeout=0)
