"""The scenarios as they are, and each planted bug in the one that sees it."""

from __future__ import annotations

import pytest

from actors import limits
from tests.sim.cluster.bugs import BUGS, hunt
from tests.sim.cluster.scenarios import SCENARIOS

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def brief_retention(monkeypatch: pytest.MonkeyPatch) -> None:
    """Have ended jobs evicted within a scenario."""
    monkeypatch.setattr(limits, "TERMINAL_KEEP_S", 10)
    monkeypatch.setattr(limits, "FINISHED_KEEP_S", 20)


@pytest.mark.parametrize("name", SCENARIOS)
def test_a_cluster_keeps_its_promises(name: str) -> None:
    SCENARIOS[name]()


@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_seen(name: str) -> None:
    assert hunt(BUGS[name]), f"{BUGS[name].what}: not seen by {BUGS[name].scenario}"
