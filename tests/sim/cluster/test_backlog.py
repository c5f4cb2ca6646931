"""Nodes with many slots share a backlog without racing for the same jobs."""

from __future__ import annotations

import pytest

from tests.sim.cluster import machine, monitor
from tests.sim.cluster.scenarios import COMMAND, _Cluster

pytestmark = pytest.mark.slow


def test_few_claims_are_lost(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (machine, monitor):
        monkeypatch.setattr(module, "SLOTS", 8)
    sim = _Cluster(seed=2)
    for _ in range(150):
        sim.clients.submit(COMMAND)
    sim.wait(lambda: not sim.clients.waiting and not sim.monitor.leftover(), 60)
    assert sim.monitor.coverage["claim Conflict"] < 12
