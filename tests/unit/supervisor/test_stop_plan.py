"""The cases of the stop plan that would take real processes a long time to show."""

import math

import pytest
from hypothesis import strategies as st

from actors.core.supervisor.stop_plan import ProcessRow, StopRequest, stop_plan
from tests.support.properties import given

INT, TERM = 1 << 1, 1 << 14
COMMAND = StopRequest(15, 60, first=2)
CONTAINER = COMMAND._replace(is_container=True)
PROGRAM = ProcessRow(2, 1, "python", TERM, group=2)
CHILD = ProcessRow(3, 2, "python", group=2)


def seconds(request, *table):
    """Return the second in which each process gets the signal if no process exits."""
    turns = stop_plan(table, request).turns
    return [next(math.floor(t.at_s) for t in turns if row.pid in t.pids) for row in table]


@pytest.mark.parametrize(
    ("child", "as_command", "in_container", "if_awaited"),
    [
        ({}, 0, 60, 30),
        ({"group": 3}, 30, 60, 30),
        ({"is_torch_worker": True}, 30, 60, 30),
        ({"caught": TERM}, 0, 30, 0),
        ({"caught": TERM, "is_fork": True}, 0, 60, 0),
        ({"caught": TERM, "name": "pt_data_worker"}, 60, 60, 60),
        ({"writers": (2,)}, 60, 60, 60),
    ],
)
def test_the_child_of_a_handler(child, as_command, in_container, if_awaited):
    row = CHILD._replace(**child)
    assert seconds(COMMAND, PROGRAM, row) == [0, as_command]
    assert seconds(CONTAINER, PROGRAM, row) == [0, in_container]
    assert seconds(CONTAINER, PROGRAM._replace(awaits_child=True), row) == [0, if_awaited]


def test_a_driver_is_released_halfway_unless_its_container_would_end():
    table = PROGRAM._replace(caught=0), CHILD._replace(caught=TERM)
    assert seconds(COMMAND, *table) == [30, 0]
    assert seconds(CONTAINER, *table) == [60, 0]


def test_torchrun_keeps_serving_its_ranks():
    table = PROGRAM._replace(name="pt_elastic"), CHILD._replace(caught=TERM, group=3)
    assert seconds(COMMAND, *table) == [60, 0]
    assert not stop_plan(table, COMMAND).paused


def test_a_job_without_a_handler_has_no_plan():
    assert stop_plan([PROGRAM._replace(name="make"), CHILD], COMMAND) is None


def test_a_handler_below_a_data_loader_does_not_wait_for_its_own_exit():
    reader = PROGRAM._replace(caught=0, writers=(4,))
    loader = CHILD._replace(name="pt_data_worker")
    assert seconds(COMMAND, reader, loader, ProcessRow(4, 3, "python", TERM, 2)) == [0, 30, 0]


SCRIPT = PROGRAM._replace(caught=INT)


@pytest.mark.parametrize("place", [COMMAND, CONTAINER])
@pytest.mark.parametrize(
    ("parent", "child", "interrupted", "is_parent_paused"),
    [
        ({}, {"caught": INT, "is_fork": True}, {2, 3}, False),  # a pool of workers
        ({"awaits_child": True}, {"caught": INT}, {2, 3}, True),  # a driver
        ({}, {"caught": INT | TERM}, {2}, True),  # a driver that captures the output
        ({}, {"caught": INT | TERM, "group": 3}, {2}, False),  # a logging service
        ({"is_shell": True}, {"caught": INT}, {3}, True),
        ({"caught": INT | TERM}, {"caught": INT}, set(), False),
        ({"caught": INT | TERM, "awaits_child": True}, {"caught": INT}, {3}, False),
    ],
)
def test_who_gets_int_after_ctrl_c(place, parent, child, interrupted, is_parent_paused):
    table = SCRIPT._replace(**parent), CHILD._replace(**child)
    plan = stop_plan(table, place._replace(is_ctrl_c=True))
    assert (plan.interrupted, 2 in plan.paused) == (interrupted, is_parent_paused)


def test_ctrl_c_reaches_workers_at_once_and_a_filter_last():
    worker = CHILD._replace(caught=INT, is_fork=True)
    reader = ProcessRow(4, 1, "python", INT, group=2, writers=(2,))
    assert seconds(CONTAINER._replace(is_ctrl_c=True), SCRIPT, worker, reader) == [0, 0, 60]


def test_ctrl_c_keeps_another_stop_signal():
    assert stop_plan([SCRIPT], COMMAND._replace(number=10, is_ctrl_c=True)) is None


def rows(pid):
    return st.builds(
        ProcessRow,
        st.just(pid),
        st.integers(1, pid - 1),
        st.sampled_from(["python", "uv", "make", "pt_data_worker"]),
        st.sampled_from([0, INT, TERM, 2**31 - 1]),
        st.sampled_from([2, 3]),
        *[st.booleans()] * 4,
        st.lists(st.integers(1, 7), max_size=1).map(tuple),
    )


@pytest.mark.slow
@given(
    st.tuples(*map(rows, range(2, 8))),
    st.sampled_from([COMMAND, CONTAINER, CONTAINER._replace(has_trap=True)]),
    st.booleans(),
)
def test_every_process_has_one_turn_within_the_grace_period(table, stop, is_ctrl_c):
    if plan := stop_plan(table, stop._replace(is_ctrl_c=is_ctrl_c)):
        assert sorted(pid for turn in plan.turns for pid in turn.pids) == list(range(2, 8))
        assert all(turn.at_s <= 60 and not {*turn.pids} & {*turn.after} for turn in plan.turns)
