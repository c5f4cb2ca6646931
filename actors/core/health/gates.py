"""Find the gates that wait for approval, if they or a run around them ask to notify."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.dag.definition import plan_of
from actors.core.dag.description import description_of
from actors.core.health.subjects import notifies
from actors.core.job.origin.starter import runs_around
from actors.core.store.view import View
from actors.model import keys
from actors.model.health import HealthFinding, HealthRecord, shortened
from actors.model.run import RUN_TERMINAL, Run


def gates_of(view: View, run_id: str, run: Run) -> Iterator[str]:
    """Yield the keys of an unfinished run's gates."""
    plan = plan_of(view, run.definition) if run.state not in RUN_TERMINAL else None
    steps = plan.spec.steps if plan else ()
    return (keys.step(run_id, each.name) for each in steps if each.needs_approval)


def assess_gate(view: View, key: str) -> HealthRecord | None:
    """Return a gate's record, which exists only while there is something to report."""
    run_id, name, _ = keys.step_parts(key)
    step, run = view.get(keys.step(run_id, name)), view.get(keys.run(run_id))
    if step is None or run is None or not step.record.needs_approval:
        return None
    if stored := view.get(keys.health(key)):
        return stored.record
    plan = plan_of(view, run.record.definition)
    assert plan is not None, "a run keeps its definition"
    spec = plan.graph.nodes[name].spec
    inherited = any(notifies(view, each) for each in runs_around(view, run.record))
    if not spec.job.get("notify", inherited):
        return None
    detail = description_of(view, run_id, run.record, name, shows_outputs=True)
    waiting = HealthFinding("waiting", step.record.since_ms, detail, keys.run(run_id))
    return HealthRecord(last=shortened(waiting))
