"""`ActorPool`: who gets which value, and in which order the results come."""

import pytest

import actors
from actors.errors import InvalidInput
from tests.unit.remote import plain
from tests.unit.remote.actor_classes import open_gate

pytestmark = pytest.mark.slow  # each actor is a process


@actors.remote
class Worker:
    def work(self, value):
        plain.count(f"seen {value}")
        return plain.pass_gate(value) or "late" if value == "slow" else 12 // value


def work(worker, value):
    return worker.work.remote(value)


def pool_of(size):
    return actors.ActorPool(Worker.remote() for _ in range(size))


def test_a_slow_call_holds_up_neither_other_values_nor_unordered_results():
    pool = pool_of(2)
    slow = "slow"
    results = pool.map_unordered(work, [slow, 1, 2, 3])
    assert [next(results) for _ in range(3)] == [12, 6, 4]
    open_gate(slow)
    assert list(results) == ["late"]


def test_ordered_results_wait_while_the_other_actors_go_on():
    pool = pool_of(2)
    slow = "slow"

    def last_one_releases(worker, value):
        if value == 4:
            open_gate(slow)
        return work(worker, value)

    assert list(pool.map(last_one_releases, [slow, 1, 2, 4])) == ["late", 12, 6, 3]


def test_submitted_calls_are_taken_one_by_one_and_apart_from_a_map():
    pool = pool_of(2)
    slow = "slow"
    for value in (slow, 1, 0, 2):
        pool.submit(work, value)
    assert list(pool.map(work, [3])) == [4]
    with pytest.raises(actors.AskTimeout):
        pool.get_next(timeout=0.01)
    assert pool.get_next_unordered() == 12
    open_gate(slow)
    assert pool.get_next() == "late"
    with pytest.raises(ZeroDivisionError):
        pool.get_next()
    assert pool.has_next()
    assert pool.get_next() == 6
    assert not pool.has_next()
    with pytest.raises(StopIteration):
        pool.get_next()


def test_a_failed_map_drops_the_values_that_have_not_started():
    pool = pool_of(1)
    with pytest.raises(ZeroDivisionError):
        list(pool.map(work, [0, 1, 2, 3]))
    assert list(pool.map(work, [4])) == [3]
    assert [n for n in range(5) if plain.gate(f"seen {n}").exists()] == [0, 1, 4]


def test_a_mistake_in_the_function_costs_the_pool_no_actor():
    pool = pool_of(1)
    with pytest.raises(AttributeError, match="did you mean 'work'"):
        list(pool.map(lambda worker, value: worker.wrk.remote(value), [1]))
    with pytest.raises(TypeError, match="must return the Ref"):
        list(pool.map(lambda worker, value: value, [1]))
    assert list(pool.map(work, [])) == []
    assert list(pool.map(work, [1])) == [12]
    with pytest.raises(InvalidInput, match="at least one actor"):
        actors.ActorPool([])
