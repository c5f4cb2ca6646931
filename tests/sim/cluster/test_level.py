"""Who has the level rise, and what becomes of a node that is older than what is written by now."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import pytest

from actors import limits
from actors.core.store.level import level_of
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.errors import Conflict
from actors.execution import agent as node_agent
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.level import FLOOR, Level
from tests.sim.cluster import nodes
from tests.sim.cluster.machine import Machine
from tests.sim.cluster.nodes import Cluster
from tests.sim.cluster.scenarios import _Cluster


@pytest.mark.parametrize("voters", [("a",), ("a", "b", "c")])
def test_nodes_that_all_read_more_write_more(
    monkeypatch: pytest.MonkeyPatch, voters: tuple[str, ...]
) -> None:
    monkeypatch.setattr(nodes, "SCHEMA", SCHEMA + 1)
    cluster = Cluster(2, voters=voters)
    cluster.boot()
    assert cluster.settle()
    cluster.run(3)
    assert {level_of(node.state) for node in cluster.nodes.values()} == {SCHEMA + 1}


def _write_what_is_new(sim: _Cluster) -> list[Any]:
    """Have a door write a value of the newest schema; the list gets its answer or its error."""
    process, answers = sim.machines["a"].process, list[Any]()
    assert process is not None
    new = Txn((), (("kv/t/new", bytes([SCHEMA]) + encode(b"")[1:]),))
    process.door.loop.start(process.door.gateway._writer.write(lambda: new), answers.append)
    return answers


def _stay_at_the_floor(view: View, voters: Iterable[str], now_ms: int) -> Txn | None:
    raised = Txn((), ((keys.LEVEL, encode(Level(FLOOR))),), now_ms=now_ms)
    return raised if level_of(view) < FLOOR else None


def test_a_write_waits_for_a_level_that_is_about_to_rise(monkeypatch: pytest.MonkeyPatch) -> None:
    with monkeypatch.context() as slow:
        slow.setattr(node_agent, "raise_level", _stay_at_the_floor)
        sim = _Cluster()
        answers = _write_what_is_new(sim)
        sim.run_for(1)
    assert answers == []
    sim.wait(lambda: bool(answers), 2)
    assert sim.monitor.truth.count("kv") == 1, answers


@pytest.mark.limits("LEVEL_WAIT_S")
@pytest.mark.parametrize(("reads", "waits_s"), [(FLOOR, 0), (SCHEMA, limits.LEVEL_WAIT_S)])
def test_it_is_refused_at_once_for_an_older_node_and_else_when_the_wait_is_over(
    monkeypatch: pytest.MonkeyPatch, reads: int, waits_s: float
) -> None:
    monkeypatch.setattr(Machine, "level", reads)
    monkeypatch.setattr(node_agent, "raise_level", _stay_at_the_floor)
    sim = _Cluster()
    answers = _write_what_is_new(sim)
    sim.wait(lambda: bool(answers), waits_s + 0.5)
    assert isinstance(answers[0], Conflict)
    assert ("try again" if waits_s else "upgrade every node") in answers[0].remedy
