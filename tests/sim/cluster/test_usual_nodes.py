"""Work never leaves the node that JobD has named without a warning and an alert."""

import pytest

from actors.core.health import assess, usual_nodes
from actors.core.job.usual_node import choice, ties
from tests.sim.cluster.usual_nodes import live

pytestmark = pytest.mark.slow


def test_work_moves_only_while_its_node_is_absent_and_alerts_once():
    outcome = live(0)
    assert not outcome.text
    assert outcome.coverage["moved"]


def test_the_simulation_finds_a_silent_move(monkeypatch):
    monkeypatch.setattr(assess, "_with_move", lambda view, subject, health: health)
    assert live(0).letter == "alerts"


@pytest.mark.parametrize(
    ("module", "name", "released", "letter"),
    [
        (usual_nodes, "with_chosen_node", lambda view, subject, usual, saver: usual, "says"),
        (ties, "stays", lambda view, usual, part: not part.is_fan_out, "stays"),
        (ties, "tie_to_app", lambda view, spec: "", "warns"),
        (choice, "_patience_ms", lambda view, node, usual: 0, "waits"),
    ],
)
def test_the_simulation_finds_the_placement_of_earlier_releases(
    monkeypatch, module, name, released, letter
):
    monkeypatch.setattr(module, name, released)
    assert next(filter(None, (live(seed).letter for seed in range(20))), "") == letter
