"""Work that names its machine never runs elsewhere without its warning and its alert."""

import pytest

from actors.core.health import assess
from tests.sim.cluster.usual_nodes import live

pytestmark = pytest.mark.slow


def test_work_moves_only_while_its_node_is_absent_and_alerts_once():
    outcome = live(0)
    assert not outcome.text
    assert outcome.coverage["moved"]


def test_the_simulation_finds_a_silent_move(monkeypatch):
    monkeypatch.setattr(assess, "_with_move", lambda view, subject, health: health)
    assert live(0).letter == "alerts"
