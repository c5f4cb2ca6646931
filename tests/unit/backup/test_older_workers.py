"""A restored cluster stays readable for the workers that it expects back."""

import pytest

from actors.core.cluster.adoption import AskDescent, adopt, descent
from actors.core.cluster.node_state import describe
from actors.core.cluster.restore import starting_txns, succession
from actors.core.store.level import holding_back, level_of, raise_level
from actors.core.store.txn import Txn, at
from actors.core.upgrade import gate
from actors.core.upgrade.steps import left_behind
from actors.model import keys
from actors.model.codec import SCHEMA, encode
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
    assert (holding_back(state), left_behind(state)) == ({"pc"}, {})
    state.apply(adopt(state, "pc", 9))
    raise_if_possible(state)
    assert descent(state, "restored", "pc", AskDescent(FLOOR)).is_adopted

    state.apply(describe(state, "pc", NodeRecord("pc", level=SCHEMA, worker=True), now_ms=9))
    raise_if_possible(state)
    assert level_of(state) == SCHEMA


@pytest.mark.parametrize(("level", "has_other_way"), [(FLOOR - 1, True), (6, False)])
def test_an_older_worker_is_named_and_follows_after_its_upgrade(level, has_other_way):
    state = restored(level)
    assert level_of(state) == FLOOR
    assert ("restore the backup again" in left_behind(state)["pc"]) is has_other_way
    state.apply(adopt(state, "pc", 9))
    follows = [descent(state, "restored", "pc", AskDescent(n)).is_adopted for n in (level, FLOOR)]
    assert follows == [False, True]


def test_the_removal_of_a_busy_worker_opens_the_gate_of_a_cluster_that_an_old_release_restored():
    state, key = restored(FLOOR - 1), keys.session("pc")
    state.apply(Txn((), ((keys.LEVEL, encode(Level(FLOOR - 1))),)))
    assert gate.awaited(state, "new") == ["pc"]
    removal = Txn((at(key, state.get(key).revision),), ((key, None),))
    state.apply(gate.admitted(state, removal, "pc"))
    raise_if_possible(state)
    assert (level_of(state), state.get(key).record.since_ms) == (SCHEMA, 5)
