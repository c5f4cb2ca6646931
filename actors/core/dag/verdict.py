"""Derive a run's outcome from its finished steps: first for `finally`, then for the record."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from actors.core.dag.definition import PipelinePlan
from actors.core.dag.draft import Draft
from actors.core.dag.stop import TIMEOUT
from actors.core.spec.quantity import duration_text
from actors.model.run import RunState, Step

_BROKEN = ("failed", "cancelled")


def so_far(draft: Draft) -> RunState:
    """Return the run's outcome according to the main steps that have started."""
    return verdict(draft, [name for name in draft.plan.graph.main if name in draft.steps])[0]


def verdict(draft: Draft, names: Iterable[str]) -> tuple[RunState, str, str]:
    """Return the state, reason and detail that result from these steps, in their order.

    A stop counts only if it kept a step from finishing by itself.
    """
    steps, run = draft.steps, draft.run
    names = list(names)
    if run.stop_ms and any(steps[name].state == "cancelled" for name in names):
        timeout_ms = draft.plan.timeout_ms(run)
        is_late = 0 < timeout_ms <= run.stop_ms - run.started_ms  # a person may say the same word
        if run.stop_reason == TIMEOUT and is_late:
            return "failed", TIMEOUT, f"the run exceeded its timeout of {duration_text(timeout_ms)}"
        return "cancelled", "cancelled", run.stop_reason
    if fatal := fatal_step(draft.plan, steps, names):
        first = steps[fatal]
        return "failed", "step", f"{fatal} {first.state} ({why_it_ended(first)})"
    warned = [name for name in names if steps[name].warned or steps[name].state in _BROKEN]
    if warned:
        return "succeeded_with_warnings", "step", f"failures ignored: {', '.join(warned[:8])}"
    return "succeeded", "", ""


def fatal_step(plan: PipelinePlan, steps: Mapping[str, Step], names: Iterable[str]) -> str:
    """Return the first of these steps that fails its run, or ""."""
    broken = (name for name in names if name in steps and steps[name].state in _BROKEN)
    nodes = plan.graph.nodes
    return next((name for name in broken if not nodes[name].spec.continue_on_failure), "")


def why_it_ended(step: Step) -> str:
    """Return a step's reason and detail, without repeating a reason that the detail contains."""
    why = step.detail or step.reason
    return why if step.reason in why else f"{step.reason}: {why}"
