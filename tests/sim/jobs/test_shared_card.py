"""A few seeds of the shared GPU, and the planted bugs that it detects."""

import pytest

from actors.core.scheduling import plan_inputs, planner
from actors.core.scheduling.tenancy import Tenancy
from actors.core.scheduling.worker_tenants import WorkerTenants
from actors.execution.scheduling import explainer
from actors.execution.scheduling.own_room import OwnRoom
from actors.model.trigger import ServeSource
from tests.sim.jobs.shared_card import SharedCard
from tests.sim.marks import slow_except
from tests.sim.outcome import broken_by


@pytest.mark.sampled
@pytest.mark.parametrize("seed", slow_except([0, 158, 208, 376, 696, 968], 0))
def test_jobs_and_servers_share_a_gpu(seed):
    SharedCard(seed).run()


@pytest.mark.sampled
@pytest.mark.parametrize("seed", slow_except([0, 7, 12, 13, 15], 0))
def test_reused_workers_share_it_too(seed):
    card = SharedCard(seed, with_calls=True)
    card.run()
    assert card.seen["reused worker"] and card.seen["dismissed worker"]


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize(
    ("where", "name", "bug", "letter"),
    [
        (OwnRoom, "idle_workers", [], "S-g"),
        (planner, "is_ahead", lambda *_: False, "S-h"),
        (WorkerTenants, "unwanted", lambda _, idle, cards: [each.key for each in idle], "S-i"),
        (WorkerTenants, "unwanted", lambda *_: [], "S-j"),
    ],
)
def test_a_planted_bug_of_workers_is_detected(where, name, bug, letter, monkeypatch):
    monkeypatch.setattr(where, name, bug)
    runs = (SharedCard(seed, with_calls=True).run for seed in range(60))
    assert any(broken_by(run)[0] == letter for run in runs)


# Few seeds find these bugs.
SEARCHED_FROM = {"S-c": 1, "S-d": 2, "S-e": 1}


@pytest.mark.thorough
@pytest.mark.slow
@pytest.mark.parametrize(
    ("where", "name", "bug", "letter"),
    [
        (planner, "may_interrupt", lambda *_: False, "S-a"),
        (planner, "fewest", lambda tenants, _: tenants, "S-b"),
        (plan_inputs, "lends_on", lambda *_: "", "S-c"),
        (Tenancy, "loans_against", lambda node, work: node.loans * (not work.spec.preempt), "S-d"),
        (explainer, "plan_reasons", lambda _: [], "S-e"),
        (ServeSource, "warm_ms", 0, "S-f"),
    ],
)
def test_a_planted_bug_is_detected(where, name, bug, letter, monkeypatch):
    monkeypatch.setattr(where, name, bug)
    seeds = range(SEARCHED_FROM.get(letter, 0), 60)
    assert any(broken_by(SharedCard(seed).run)[0] == letter for seed in seeds)
