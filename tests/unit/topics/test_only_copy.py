"""What a restore makes of grants and logs."""

from __future__ import annotations

import pytest

from actors.core.cluster.restore import LEAP
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.core.topic.only_copy import lacking, only_copy
from actors.core.topic.port import LogState, Write
from actors.model import keys
from actors.model.codec import encode
from actors.model.topic import Cursor, Grant, Topic

WHOLE = LogState(promised=9, epochs=((4, 0),), start=2, end=10, is_whole=True)
FILLING = LogState(promised=5, epochs=((4, 0),), start=0, end=3)


def state_with(*cursors: Cursor, leaps: int = 1) -> State:
    grant = Grant("orders", 5, 1, "a", 7, ("a", "b", "c"), ("a", "b", "d"), is_switching=True)
    ops = [(keys.topic("orders"), encode(Topic("t", 4, 0)))]
    ops += [(keys.partition(f"t-00{n}"), encode(grant)) for n in range(4)]
    ops += [(keys.cursor("t-000", f"g{n}"), encode(each)) for n, each in enumerate(cursors)]
    state = State()
    state.apply(Txn((), tuple(ops)))
    state.leap(leaps * LEAP + 1)
    return state


def test_the_node_is_the_only_copy_in_an_epoch_above_all() -> None:
    state, logs = state_with(), {"t-000": WHOLE, "t-001": FILLING, "t-002": LogState(promised=5)}
    granted = state.revision
    (txn,), writes = only_copy(state, "me", logs, 0)
    assert dict(txn.ops) == {
        keys.partition(f"t-00{n}"): encode(Grant("orders", epoch, granted, "me", 0, ("me",)))
        for n, epoch in enumerate((10, 6, 6, 6))
    }
    assert writes == [
        Write("t-000", LogState(10, ((4, 0),), 2, LEAP + 10, True), 10),
        Write("t-001", LogState(6, ((4, 0),), 0, LEAP + 3, True), 3),
        Write("t-002", LogState(6, (), LEAP, LEAP, True), 0),
        Write("t-003", LogState(6, (), LEAP, LEAP, True), 0),
    ]
    assert lacking(state, logs) == [
        "the topic orders lacks all records of its partitions 2, 3",
        "the topic orders lacks the newest records of its partition 1",
    ]


@pytest.mark.parametrize("logs", [{}, {"t-000": WHOLE}])
@pytest.mark.parametrize("cursor", [Cursor(50), Cursor(1, end=50), Cursor(1, until=50)])
def test_a_log_ends_a_leap_above_every_cursor(logs: dict[str, LogState], cursor: Cursor) -> None:
    writes = only_copy(state_with(Cursor(4), cursor), "me", logs, 0).writes
    assert writes[0].state.end == LEAP + 50


def test_a_lost_partition_begins_above_the_leaps_of_earlier_restores() -> None:
    assert only_copy(state_with(leaps=3), "me", {}, 0).writes[0].state.start == 3 * LEAP


@pytest.mark.parametrize("offset", [2**53 - 1, 2**63 - 1])
def test_a_commit_far_beyond_the_end_does_not_use_up_the_offsets(offset: int) -> None:
    writes = only_copy(state_with(Cursor(offset)), "me", {"t-000": WHOLE}, 0).writes
    assert writes[0].state.end == LEAP + 10
