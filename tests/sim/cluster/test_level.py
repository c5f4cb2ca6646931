"""Who has the level rise, and what becomes of a node that is older than what is written by now."""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest

from actors import limits
from actors.core.store.level import level_of
from actors.errors import Conflict
from actors.execution import agent as node_agent
from actors.model.codec import SCHEMA
from actors.model.node import NodeRecord
from tests.sim.cluster import nodes
from tests.sim.cluster.machine import Machine
from tests.sim.cluster.nodes import Cluster
from tests.sim.cluster.scenarios import _Cluster


@pytest.mark.parametrize("voters", [("a",), ("a", "b", "c")])
def test_nodes_that_all_read_more_write_more(
    monkeypatch: pytest.MonkeyPatch, voters: tuple[str, ...]
) -> None:
    monkeypatch.setattr(nodes, "NodeRecord", partial(NodeRecord, level=SCHEMA + 1))
    cluster = Cluster(2, voters=voters)
    cluster.boot()
    assert cluster.settle()
    cluster.run(3)
    assert {level_of(node.state) for node in cluster.nodes.values()} == {SCHEMA + 1}


def _write_what_is_new(sim: _Cluster) -> list[Any]:
    """Have a door write a value of schema 3; the list gets its answer or its error."""
    process, answers = sim.machines["a"].process, list[Any]()
    assert process is not None
    process.door.loop.start(process.door.gateway.logins.create_link("token"), answers.append)
    return answers


def test_a_write_waits_for_the_level_of_a_new_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Machine, "level", SCHEMA)
    with monkeypatch.context() as slow:
        slow.setattr(node_agent, "raise_level", lambda *_: None)
        sim = _Cluster()
        answers = _write_what_is_new(sim)
        sim.run_for(1)
    assert answers == []
    sim.wait(lambda: bool(answers), 2)
    assert sim.monitor.truth.count("login") == 1, answers


@pytest.mark.limits("LEVEL_WAIT_S")
@pytest.mark.parametrize(("reads", "waits_s"), [(1, 0), (SCHEMA, limits.LEVEL_WAIT_S)])
def test_it_is_refused_at_once_for_an_older_node_and_else_when_the_wait_is_over(
    monkeypatch: pytest.MonkeyPatch, reads: int, waits_s: float
) -> None:
    monkeypatch.setattr(Machine, "level", reads)
    monkeypatch.setattr(node_agent, "raise_level", lambda *_: None)
    sim = _Cluster()
    answers = _write_what_is_new(sim)
    sim.wait(lambda: bool(answers), waits_s + 0.5)
    assert isinstance(answers[0], Conflict)
    assert ("try again" if waits_s else "upgrade every node") in answers[0].remedy
