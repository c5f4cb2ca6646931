"""Saved work never leaves the node that JobD has named."""

import pytest

from actors.core.health import assess
from actors.core.job.usual_node import nodes, ties
from tests.sim.cluster.usual_nodes import live

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seed", range(2))
def test_work_waits_for_its_node_whatever_happens(seed):
    outcome = live(seed)
    assert not outcome.text
    assert outcome.coverage["claimed"]
    assert outcome.coverage["waited"]


def _unless_absent(view, node):
    return "" if nodes.absence_of(view, node.id) else node.id


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("module", "name", "bug", "letter"),
    [
        (ties, "current", _unless_absent, "stays"),
        (ties, "current", lambda view, node: node.id * nodes.is_member(view, node.id), "stays"),
        (assess, "without_node", lambda view, unfinished, now_ms: None, "alerts"),
    ],
)
def test_the_simulation_finds_a_move_or_a_silent_wait(monkeypatch, module, name, bug, letter):
    monkeypatch.setattr(module, name, bug)
    assert next(filter(None, (live(seed).letter for seed in range(5))), "") == letter
