"""The scenarios as they are, and each planted bug in the one that sees it."""

from __future__ import annotations

import pytest

from actors import limits
from tests.sim.cluster.bugs import BUGS, hunt
from tests.sim.cluster.scenarios import SCENARIOS
from tests.sim.marks import slow_except

QUICK = (
    "a_dead_nodes_jobs_go_on_elsewhere",
    "a_drain_waits_for_what_runs",
    "another_node_decides_when_the_home_does_not",
    "who_is_deaf_accuses_nobody",
    "jobs_go_where_they_may_and_are_spread",
    "a_job_whose_gpu_is_lost_waits_for_its_checkpoint_then_goes_elsewhere",
)


@pytest.fixture(autouse=True)
def brief_retention(monkeypatch: pytest.MonkeyPatch) -> None:
    """Have ended jobs evicted within a scenario."""
    monkeypatch.setattr(limits, "TERMINAL_KEEP_S", 10)
    monkeypatch.setattr(limits, "FINISHED_KEEP_S", 20)


@pytest.mark.parametrize("name", slow_except(SCENARIOS, *QUICK))
def test_a_cluster_keeps_its_promises(name: str) -> None:
    SCENARIOS[name]()


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_seen(name: str) -> None:
    assert hunt(BUGS[name]), f"{BUGS[name].what}: not seen by {BUGS[name].scenario}"
