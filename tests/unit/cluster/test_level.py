"""The level of a cluster: when it rises, and what it holds back until then."""

from __future__ import annotations

import msgspec
import pytest

from actors import addresses
from actors.core.cluster.joining import JoinCluster, admit
from actors.core.cluster.peers import Peers
from actors.core.cluster.session import end_session
from actors.core.store import level as levels
from actors.core.store.level import check_level, holding_back, level_of, not_yet, raise_level
from actors.core.store.state import State
from actors.core.store.txn import Conflict, Txn
from actors.errors import DataDirectory
from actors.execution.agent import NodeAgent
from actors.model import codec
from actors.model.codec import encode
from actors.model.level import FLOOR
from actors.model.node import NodeRecord
from actors.model.session import Session
from actors.runtime import SimHost
from actors.store.replica import Nudge
from tests.unit.cluster.joining import NOW, come, commit
from tests.unit.pools.holder import Replica


def cluster(**reads: int) -> State:
    state = State()
    for node, level in reads.items():
        come(state, node, 1, level)
    return state


@pytest.mark.parametrize(
    ("reads", "level"),
    [
        ({"a": 1, "b": 1}, None),
        ({"a": 2, "b": 1, "w": 2}, None),
        ({"a": 2, "b": 2, "w": 1}, None),  # a worker reads too
        ({"a": 2, "b": 3, "w": 2}, 2),
        ({"a": FLOOR + 1}, FLOOR),  # b has founded the cluster too, but hasn't been there since
    ],
)
def test_it_rises_with_the_last_node(reads: dict[str, int], level: int | None) -> None:
    state = cluster(**reads)
    txn = raise_level(state, ("a", "b"), NOW)
    assert (txn is not None) == (level is not None)
    if txn is not None:
        commit(state, txn)
    assert level_of(state) == (level or 1)


def test_it_never_falls() -> None:
    state = cluster(a=2, b=2)
    commit(state, raise_level(state, ("a", "b"), NOW))
    assert level_of(state) == 2
    come(state, "w", 2, 1)
    assert raise_level(state, ("a", "b"), NOW) is None
    assert level_of(state) == 2


def asleep(end="lost") -> State:
    """Return an upgraded voter and a sleeping worker, which accepts no remote upgrades."""
    state = cluster(a=2)
    come(state, "pc", 1, 1, worker=True)
    commit(state, end_session(state, "pc", end, NOW))
    return state


@pytest.mark.parametrize("end", ["lost", "left"])
def test_it_waits_for_a_member_that_is_away(end) -> None:
    state = asleep(end)
    assert (raise_level(state, ("a",), NOW), holding_back(state)) == (None, {"pc"})
    come(state, "pc", 2, 1, worker=True)  # awake, or in a trial
    assert raise_level(state, ("a",), NOW) is None
    come(state, "pc", 3, 2, worker=True)
    assert holding_back(state) == set()
    commit(state, raise_level(state, ("a",), NOW))
    assert level_of(state) == 2


@pytest.mark.parametrize("removed", [("node/pc", "session/pc"), ("node/pc",)])
def test_it_rises_when_a_voter_is_left_alone(removed) -> None:
    """A node that is alone gets no ticks from its failure detector."""
    state, host = State(), SimHost(1)
    come(state, "pc", 1, 1, worker=True)
    agent = NodeAgent(
        state,
        peers=Peers("a"),
        describe=lambda: NodeRecord("a", level=2),
        next_incarnation=lambda: 1,
        job_types=(),
    )
    host.spawn(lambda: Replica(state), addresses.REPLICA)
    host.spawn(lambda: agent, addresses.AGENT)
    host.run_for(0.1)
    assert level_of(state) == 1
    commit(state, Txn((), tuple((key, None) for key in removed)))
    host.tell(addresses.REPLICA, Nudge())
    host.run_for(0.1)
    assert level_of(state) == 2


def test_it_does_not_rise_over_a_sleeping_node_that_wakes_as_an_older_version() -> None:
    state = cluster(a=2)
    come(state, "pc", 1, 2, remote_upgrades=True)
    commit(state, end_session(state, "pc", "left", NOW))
    txn = raise_level(state, ("a",), NOW)
    come(state, "pc", 2, 1, remote_upgrades=True)
    assert txn is not None
    assert isinstance(state.apply(txn), Conflict)


def test_a_feature_that_waits_names_only_the_nodes_that_it_waits_for() -> None:
    refusal = not_yet(asleep(), Txn((), (("kv/x", b"\2"),)))
    assert refusal is not None
    assert refusal.message.endswith("this feature: pc")
    assert "`jobctl node upgrade pc`" in refusal.remedy
    assert "`jobctl cluster remove pc`" in refusal.remedy


def test_the_flag_is_written_at_any_level_and_old_records_lack_it() -> None:
    assert encode(NodeRecord("pc", version="0.3.0", remote_upgrades=True))[0] == 1
    of_0_2_0 = ["pc", "", "", b"", b"", False, "", 0, 5, True, 0, None, ""]
    stored = b"\1" + msgspec.msgpack.encode(of_0_2_0)
    assert codec.decode("node", stored) == NodeRecord("pc", level=5, worker=True)


def test_it_does_not_rise_over_a_node_that_came_back_as_an_older_version() -> None:
    state = cluster(a=2, b=2)
    txn = raise_level(state, ("a", "b"), NOW)
    come(state, "b", 2, 1)
    assert txn is not None
    assert isinstance(state.apply(txn), Conflict)


def test_who_reads_less_neither_goes_on_nor_joins() -> None:
    state = cluster(a=2, b=2)
    check_level(state)
    commit(state, raise_level(state, ("a", "b"), NOW))
    with pytest.raises(DataDirectory, match="reads schema version 1, but the data uses version 2"):
        check_level(state, 1)
    ask = JoinCluster("w", NodeRecord("w", level=1))
    with pytest.raises(DataDirectory, match="too old"):
        admit(state, ask, needs_token=False, now_ms=NOW)


def test_what_is_new_waits_for_the_last_node(monkeypatch: pytest.MonkeyPatch) -> None:
    """As the next version would have it: a session's name is a field of schema 2."""
    monkeypatch.setitem(codec._NEEDS, Session, lambda session: 2 if session.name else 1)
    monkeypatch.setattr(levels, "SCHEMA", 2)
    old, new = (Txn((), (("session/x", encode(Session("up", 1, 1, n))),)) for n in ("", "new"))
    state = cluster()
    assert not_yet(state, old) is None
    assert "doesn't support this feature" in str(not_yet(state, new))
    monkeypatch.setitem(codec._NEEDS, Session, lambda _: 1)
    for node, level in (("c", 1), ("b", 1), ("a", 2)):
        come(state, node, 1, level)
    assert str(not_yet(state, new)).endswith("doesn't support this feature: b, c")
    for node in "bc":
        come(state, node, 2, 2)
    commit(state, raise_level(state, ("a", "b"), NOW))
    assert not_yet(state, new) is None
