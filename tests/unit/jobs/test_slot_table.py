"""Which attempt or claim holds each slot of a node, and how many slots are free."""

from __future__ import annotations

import pytest

from actors.core.placement import Offer
from actors.core.scheduling.room import Taken
from actors.core.scheduling.slot_table import SlotTable
from actors.model.resources import Resources


def _table(**holders):
    """Return a table with two shared slots and two for each of `a` and `b`."""
    table = SlotTable(10, 2, {"a": Offer(2), "b": Offer(2)}, lambda index: None)
    for holder, executor in holders.items():
        table.take(table.next_slot, holder, Taken(Resources(), (), executor), "job")
    return table


def test_executors_without_an_offer_share_the_slots_of_the_node():
    table = _table(one="x", two="a")
    assert [table.free_for(names) for names in ("", "x", "xy", "a", "b", "xab")] == [
        0,
        1,
        1,
        1,
        2,
        4,
    ]


def test_a_freed_holder_leaves_nothing_behind():
    table = _table(one="x", two="a")
    table.free("one")
    table.free("one")
    assert (table.next_slot, table.attempts_of("job"), table.free_for("x")) == (0, {"two": 1}, 2)
    table.free("two")
    assert (list(table), table.attempts_of("job"), table.free_for("xab")) == ([], {}, 6)


def test_a_pool_may_report_the_start_of_an_attempt_that_has_ended():
    table = _table(one="x", two="a")
    table.free("one")
    table.started("one")
    assert list(table) == ["two"]


def test_a_slot_actor_has_one_holder():
    with pytest.raises(AssertionError, match="one attempt"):
        _table(one="x").take(0, "two", Taken(Resources()))


@pytest.mark.parametrize("executor", ["x", "a"])
def test_an_ending_attempt_frees_its_room_once_and_keeps_its_actor(executor):
    table = _table(one=executor, two=executor)
    assert [table.free_early(holder) for holder in ("one", "one", "unknown")] == [
        True,
        False,
        False,
    ]
    assert (table.free_for(executor), list(table.taken), table.next_slot) == (1, ["two"], 2)
    table.free("one")
    assert (table.free_for(executor), table.next_slot) == (1, 0)


def test_no_more_attempts_end_early_than_there_are_spare_actors():
    table = _table(one="x", two="a", three="b")
    assert [table.free_early(holder) for holder in list(table)] == [True, True, False]


def test_the_room_of_an_attempt_whose_finish_failed_is_used_again():
    table = _table(one="x", two="x")
    table.free_early("one")
    table.free_early("two")
    table.take_back({"two"}.__contains__)
    assert (table.ending, table.free_for("x")) == ({"one"}, 1)


def test_a_waiting_attempt_lends_a_slot_to_its_own_executor_only():
    table = _table(one="a", two="a", three="b", four="b")
    table.waiting = frozenset({"one", "gone"})
    assert (table.offers, table.lenders) == ({"a": Offer(3), "b": Offer(2)}, ["a"])
    assert (table.free_for("a"), table.free_for("b")) == (1, 0)
