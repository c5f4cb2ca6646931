"""No job starts twice unless it has allowed that, whatever interrupts it."""

from collections import Counter

import pytest

from actors.core.cluster.node_state import is_draining
from actors.core.job.attempt import launch, slot
from actors.model import keys
from tests.sim.cluster.restarts import live

pytestmark = pytest.mark.slow

_SEEDS = range(12)


def test_only_the_jobs_that_allow_it_start_again():
    coverage = Counter()
    for outcome in map(live, _SEEDS):
        assert not outcome.text, outcome.seed
        coverage.update(outcome.coverage)
    for cause in ("drain", "gpu_pause", "gpu_reclaimed", "vanished", "node_lost"):
        assert coverage[f"ended: {cause}"], cause
    for kind in ("checkpoint", "idempotent", "retry", "requeue", "asked"):
        assert coverage[f"again: {kind}"], kind


def _is_in_mode_requeue(view, node):
    return view.get(keys.node(node)).record.drain == "requeue"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("module", "name", "planted", "letter"),
    [
        (launch, "may_start_again", lambda spec: True, "twice"),
        (launch, "may_start_again", lambda spec: spec.can_resume, "returns"),
        (slot, "asks_to_requeue", is_draining, "twice"),
        (slot, "asks_to_requeue", _is_in_mode_requeue, "twice"),
    ],
    ids=["every eviction", "only a checkpoint", "every drain", "a removal"],
)
def test_the_simulation_finds_another_rule(monkeypatch, module, name, planted, letter):
    monkeypatch.setattr(module, name, planted)
    assert next(filter(None, (live(seed).letter for seed in _SEEDS)), "") == letter
