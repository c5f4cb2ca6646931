"""Who is named the leader, and what a node says of itself."""

from __future__ import annotations

from typing import Any

import msgspec

from actors.core.cluster.leadership import take_lead
from actors.core.cluster.session import open_session
from actors.core.store.state import State
from actors.core.store.txn import Committed, Conflict, Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.node import NodeRecord

NOW = 1_790_000_000_000


def commit(state: State, txn: Txn | None) -> Any:
    assert txn is not None
    return state.apply(txn)


def test_a_change_is_told_once_by_whom_it_names() -> None:
    state = State()
    both = [take_lead(state, "a", NOW), take_lead(state, "b", NOW)]
    assert isinstance(commit(state, both[0]), Committed)
    assert isinstance(commit(state, both[1]), Conflict)
    assert take_lead(state, "a", NOW + 1) is None
    commit(state, take_lead(state, "b", NOW + 2))
    told = [(event.type, event.data) for event in state.take_events()]
    assert told == [
        ("jobd:leader:changed", {"node": "a", "before": ""}),
        ("jobd:leader:changed", {"node": "b", "before": "a"}),
    ]


def test_a_proposal_from_before_a_change_conflicts() -> None:
    state = State()
    commit(state, take_lead(state, "a", NOW))
    late = take_lead(state, "b", NOW)
    commit(state, take_lead(state, "c", NOW))
    assert isinstance(commit(state, late), Conflict)


def test_what_a_node_says_of_itself_is_put_beside_its_session() -> None:
    state = State()
    commit(state, open_session(state, "a", 1, "a", NOW, record=NodeRecord("a")))
    record = state.get(keys.node("a"))
    opened = state.get(keys.session("a"))
    assert record is not None
    assert opened is not None
    assert record.revision == opened.revision
    cordoned = msgspec.structs.replace(record.record, cordoned=True)
    commit(state, Txn((), ((keys.node("a"), encode(cordoned)),), now_ms=NOW))
    again = open_session(state, "a", 2, "a", NOW, record=NodeRecord("a", "here:7800"))
    commit(state, again)
    record = state.get(keys.node("a"))
    assert record is not None
    assert (record.record.cordoned, record.record.address) == (True, "here:7800")
    same = open_session(state, "a", 3, "a", NOW, record=NodeRecord("a", "here:7800"))
    assert [key for key, _ in same.ops] == [keys.session("a")]
