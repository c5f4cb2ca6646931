"""Find out whether a rerun would reuse steps whose effects a step of `finally` may have undone.

A stopped database, a mount or a maintenance page is gone after its `finally`. JobD can't know what
that step did, so the user has to say where such a rerun starts.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from actors.core.dag.definition import plan_of
from actors.core.dag.graph import Graph
from actors.core.dag.reused_steps import Reuse
from actors.core.dag.run_datasets import keep_datasets
from actors.core.dag.stored_steps import stored_steps
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import Run, Step


def keeping_start(view: View, rerun: Run) -> str:
    """Return the start that keeps the doubtful steps of a plain rerun, or "" if it has none."""
    plan, old = plan_of(view, rerun.definition), view.get(keys.run(rerun.parent_run))
    assert plan is not None and old is not None, "or there would be no rerun"
    steps = stored_steps(view, rerun.parent_run, old.record)
    has_cleaned_up = any(_has_run_finally(view, each) for each in rerun.reuses)
    unfinished = (step for step in steps.values() if step.state != "succeeded")
    if not has_cleaned_up and not any(step.run or step.members > 0 for step in unfinished):
        return ""
    kept = Reuse(view, keep_datasets(view, rerun.parent_run, rerun, plan)[0], plan.graph).kept
    continued = _continued(plan.graph, steps, kept, rerun.parent_run)
    has_kept_work = any(step.state == "succeeded" and _has_work(step) for step in kept.values())
    has_kept_parts = any(
        _keeps_parts(view, run_id, name, step, has_cleaned_up=has_cleaned_up)
        for run_id, name, step in continued
    )
    if not has_kept_parts and not (has_kept_work and has_cleaned_up):
        return ""
    # A rerun from a step would repeat all of its items, or all steps of its sub-run.
    failed = (name for name, step in steps.items() if step.state == "failed")
    nodes = plan.graph.nodes
    fatal = [name for name in failed if name in nodes and not nodes[name].spec.continue_on_failure]
    return fatal[0] if len(fatal) == 1 and not has_kept_parts else "failed"


def _continued(
    graph: Graph, steps: Mapping[str, Step], kept: Mapping[str, Step], run_id: str
) -> Iterator[tuple[str, str, Step]]:
    """Yield the repeated steps that keep their successful parts, with the runs that have those."""
    for name in graph.main:
        if name in steps and name not in kept and graph.nodes[name].waits_for <= kept.keys():
            yield steps[name].reused or run_id, name, steps[name]


def _keeps_parts(view: View, run_id: str, name: str, step: Step, *, has_cleaned_up: bool) -> bool:
    """Return whether a failed step has items or inner steps that succeeded before a `finally`."""
    if step.state == "succeeded":
        return False
    if step.members >= 0:
        items = view.scan(keys.members_of(run_id, name))
        parts = [(run_id, name, entry.record) for _, entry in items]
    else:
        parts = list(_inner_steps(view, step.run))
        has_cleaned_up = has_cleaned_up or _has_run_finally(view, step.run)
    return any(
        (has_cleaned_up and part.state == "succeeded" and _has_work(part))
        or _keeps_parts(view, place, inner, part, has_cleaned_up=has_cleaned_up)
        for place, inner, part in parts
    )


def _inner_steps(view: View, run_id: str) -> Iterator[tuple[str, str, Step]]:
    for name, step in _steps(view, run_id, is_final=False).items():
        yield step.reused or run_id, name, step


def _has_run_finally(view: View, run_id: str) -> bool:
    return any(map(_has_work, _steps(view, run_id, is_final=True).values()))


def _steps(view: View, run_id: str, *, is_final: bool) -> dict[str, Step]:
    run = view.get(keys.run(run_id)) if run_id else None
    if run is None or (plan := plan_of(view, run.record.definition)) is None:
        return {}
    names = plan.graph.final if is_final else plan.graph.main
    return {name: entry.record for name in names if (entry := view.get(keys.step(run_id, name)))}


def _has_work(step: Step) -> bool:
    return bool(step.job or step.run or step.members > 0)
