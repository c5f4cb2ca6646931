"""`ActorPool`: who gets which value, and in which order the results come."""

import threading

import pytest

import actors
from actors.errors import InvalidInput


@actors.remote
class Worker:
    def __init__(self, seen):
        self.seen = seen

    def work(self, value):
        self.seen.append(value)
        if isinstance(value, threading.Event):
            return value.wait(60) and "late"
        return 12 // value


def work(worker, value):
    return worker.work.remote(value)


def pool_of(size):
    seen = []
    return actors.ActorPool(Worker.remote(seen) for _ in range(size)), seen


def test_a_slow_call_holds_up_neither_other_values_nor_unordered_results():
    pool, _ = pool_of(2)
    slow = threading.Event()
    results = pool.map_unordered(work, [slow, 1, 2, 3])
    assert [next(results) for _ in range(3)] == [12, 6, 4]
    slow.set()
    assert list(results) == ["late"]


def test_ordered_results_wait_while_the_other_actors_go_on():
    pool, _ = pool_of(2)
    slow = threading.Event()

    def last_one_releases(worker, value):
        if value == 4:
            slow.set()
        return work(worker, value)

    assert list(pool.map(last_one_releases, [slow, 1, 2, 4])) == ["late", 12, 6, 3]


def test_submitted_calls_are_taken_one_by_one_and_apart_from_a_map():
    pool, _ = pool_of(2)
    slow = threading.Event()
    for value in (slow, 1, 0, 2):
        pool.submit(work, value)
    assert list(pool.map(work, [3])) == [4]
    with pytest.raises(actors.AskTimeout):
        pool.get_next(timeout=0.01)
    assert pool.get_next_unordered() == 12
    slow.set()
    assert pool.get_next() == "late"
    with pytest.raises(ZeroDivisionError):
        pool.get_next()
    assert pool.has_next()
    assert pool.get_next() == 6
    assert not pool.has_next()
    with pytest.raises(StopIteration):
        pool.get_next()


def test_a_failed_map_drops_the_values_that_have_not_started():
    pool, seen = pool_of(1)
    with pytest.raises(ZeroDivisionError):
        list(pool.map(work, [0, 1, 2, 3]))
    assert list(pool.map(work, [4])) == [3]
    assert seen == [0, 1, 4]


def test_a_mistake_in_the_function_costs_the_pool_no_actor():
    pool, _ = pool_of(1)
    with pytest.raises(AttributeError, match="did you mean 'work'"):
        list(pool.map(lambda worker, value: worker.wrk.remote(value), [1]))
    with pytest.raises(TypeError, match="must return the Ref"):
        list(pool.map(lambda worker, value: value, [1]))
    assert list(pool.map(work, [])) == []
    assert list(pool.map(work, [1])) == [12]
    with pytest.raises(InvalidInput, match="at least one actor"):
        actors.ActorPool([])
