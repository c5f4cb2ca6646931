"""A restored cluster stays readable for the workers that it expects back."""

import pytest

from actors.core.cluster.adoption import AskDescent, adopt, descent
from actors.core.cluster.node_state import describe
from actors.core.cluster.restore import starting_txns, succession
from actors.core.store.level import holding_back, level_of, not_yet, raise_level
from actors.core.store.txn import Txn, at
from actors.core.upgrade import gate
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.level import FLOOR, Level
from actors.model.node import NodeRecord
from actors.model.session import Session
from tests.unit.backup.leaped_state import state_of


def restored(level):
    """Return the state of this version's node, which has started on a backup of that level."""
    cloud = NodeRecord("cloud", level=level)
    records = {keys.session(node): Session("up", 1, 1, node) for node in ("cloud", "pc")}
    records |= {keys.node("cloud"): cloud, keys.LEVEL: Level(level)}
    state = state_of(records | {keys.node("pc"): NodeRecord("pc", level=level, worker=True)})
    for txn in starting_txns(state, cluster="old", backup=9, made_ms=5, now_ms=9, sealing=()):
        state.apply(txn)
    state.apply(succession(state, "cloud", cloud, "new", 9))
    state.apply(describe(state, "new", NodeRecord("cloud", level=SCHEMA), now_ms=9))
    raise_if_possible(state)
    return state


def raise_if_possible(state):
    if txn := raise_level(state, ("new",), 9):
        state.apply(txn)


def test_a_worker_of_the_previous_release_follows_and_holds_the_level_until_its_upgrade():
    state = restored(FLOOR)
    assert (holding_back(state), gate.warning(state, "new")) == ({"pc"}, "")
    state.apply(adopt(state, "pc", 9))
    raise_if_possible(state)
    assert descent(state, "restored", "pc", AskDescent(FLOOR)).is_adopted

    state.apply(describe(state, "pc", NodeRecord("pc", level=SCHEMA, worker=True), now_ms=9))
    raise_if_possible(state)
    assert level_of(state) == SCHEMA


@pytest.mark.parametrize("level", [FLOOR - 1, 7])
def test_an_older_worker_follows_too_and_keeps_the_gate_closed_until_its_upgrade(level):
    state = restored(level)
    assert level_of(state) == level
    assert "upgrade of pc: bring each worker back with `jobctl cluster adopt pc`; then upgrade" in (
        gate.warning(state, "new")
    )
    state.apply(adopt(state, "pc", 9))
    assert descent(state, "restored", "pc", AskDescent(level)).is_adopted
    assert "upgrade of pc: upgrade each older node" in gate.warning(state, "new")

    state.apply(describe(state, "pc", NodeRecord("pc", level=FLOOR, worker=True), now_ms=9))
    raise_if_possible(state)
    assert gate.is_open(state) and not gate.warning(state, "new")


def test_the_steps_begin_with_the_adoption_while_any_older_member_lacks_it():
    state = restored(FLOOR - 1)
    state.apply(describe(state, "nas", NodeRecord("nas", level=FLOOR - 1), now_ms=9))
    assert "`jobctl cluster adopt NODE`" in gate.warning(state, "new")


@pytest.mark.parametrize(("level", "schemas"), [(FLOOR - 1, [FLOOR - 1, 1]), (FLOOR, [SCHEMA, 1])])
def test_only_a_closed_gate_gives_records_the_clusters_schema(level, schemas):
    state = restored(level)
    txn = Txn((), (("kv/a/new", bytes([SCHEMA, 7])), ("kv/a/old", b"\1\7"), ("kv/a/gone", None)))
    admitted = gate.admitted(state, txn)
    assert [value for _, value in admitted.ops] == [*(bytes([n, 7]) for n in schemas), None]
    assert (not_yet(state, admitted) is None) is (level < FLOOR)


def test_the_removal_of_a_busy_worker_opens_the_gate():
    state, key = restored(FLOOR - 1), keys.session("pc")
    removal = Txn((at(key, state.get(key).revision),), ((key, None),))
    state.apply(gate.with_session_kept(state, removal, "pc"))
    raise_if_possible(state)
    assert (level_of(state), state.get(key).record.since_ms) == (SCHEMA, 5)
