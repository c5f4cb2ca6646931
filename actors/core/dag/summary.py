"""Summarise a run for the API and the history: its record, and each step with its dependencies."""

from __future__ import annotations

from actors.core.dag.carried import whole
from actors.core.dag.definition import plan_of
from actors.core.dag.graph import Node
from actors.core.dag.standing import Standing, standing_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import RunSummary, StepSummary


def summary_of(view: View, run_id: str) -> RunSummary | None:
    """Return the summary of a run, None when it is not in the view."""
    entry = view.get(keys.run(run_id))
    if entry is None:
        return None
    run = entry.record
    plan = plan_of(view, run.definition)
    assert plan is not None, "a run keeps its definition"
    standing = standing_of(view, run_id)
    steps = [_step(view, name, node, standing) for name, node in plan.graph.nodes.items()]
    return RunSummary(run_id, entry.revision, whole(view, run), tuple(steps))


def _step(view: View, name: str, node: Node, standing: Standing) -> StepSummary:
    step, spec = standing.steps.get(name), node.spec
    census = standing.members.get(name)
    if step is not None and step.reused and step.members >= 0:  # its members are where it was done
        census = standing_of(view, step.reused).members.get(name)
    return StepSummary(
        name=name,
        kind=node.kind,
        needs=tuple(sorted(node.waits_for)),
        is_final=spec.is_final,
        may_fail=spec.continue_on_failure,
        step=step,
        items=dict(+census.states) if census is not None else {},
    )
