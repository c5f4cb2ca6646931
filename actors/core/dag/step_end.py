"""Decide the outcome of a step once its job, sub-run, map members or gate have finished."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from actors.core.dag.draft import Draft
from actors.core.dag.missing_values import bounded, prefixed
from actors.core.dag.standing import Census
from actors.core.dag.states import move_step
from actors.core.dag.step_start import needed_of
from actors.core.dag.stored_steps import stored_steps
from actors.core.dag.verdict import why_it_ended
from actors.core.dag.wait import awaited
from actors.core.job.output import output_notice
from actors.core.job.stopping.failure_text import failure_text
from actors.core.job.work import brief
from actors.core.store.view import View
from actors.model import keys
from actors.model.cache import CACHED
from actors.model.job import TERMINAL
from actors.model.notice import Notice
from actors.model.pipeline import StepSpec
from actors.model.run import RUN_TERMINAL, Run, Step, StepState


def end_of_step(view: View, spec: StepSpec, step: Step, now_ms: int) -> Step | None:
    """Return the final record of a step or member, or None if it hasn't finished."""
    if step.state == "waiting":
        return _timed_out(spec, step, now_ms)
    if step.job:
        return _by_job(view, step, now_ms)
    return _by_run(view, step, now_ms)


def _by_job(view: View, step: Step, now_ms: int) -> Step | None:
    entry = view.get(keys.job(step.job))
    if entry is None:  # deleted by hand: its result will never be known
        return _finish(step, "failed", now_ms, "gone", f"job {step.job} no longer exists")
    job = entry.record
    if job.state not in TERMINAL:
        return None
    state: StepState = job.state if job.state in ("succeeded", "cancelled") else "failed"
    detail = failure_text(job) if state == "failed" else job.detail
    if warning := output_notice(view, step.job, job):
        step = replace(step, warnings=bounded((*step.warnings, warning)))
    return _finish(step, state, now_ms, job.reason, detail)


def _by_run(view: View, step: Step, now_ms: int) -> Step | None:
    entry = view.get(keys.run(step.run))
    if entry is None:
        return _finish(step, "failed", now_ms, "gone", f"run {step.run} no longer exists")
    run = entry.record
    if run.state not in RUN_TERMINAL:
        return None
    warned = run.state == "succeeded_with_warnings"
    state: StepState = run.state if run.state in ("failed", "cancelled") else "succeeded"
    warnings = (*step.warnings, *_warnings_in(view, step.run, run))
    step = replace(step, warnings=bounded(warnings))
    return _finish(step, state, now_ms, run.reason, run.detail, warned=warned)


def _warnings_in(view: View, run_id: str, run: Run) -> Iterator[Notice]:
    yield from (prefixed("in its run", warning) for warning in run.warnings)
    for name, step in stored_steps(view, run_id, run).items():
        yield from (prefixed(f"in its step {name}", each) for each in step.warnings)


def _finish(
    step: Step, state: StepState, now_ms: int, reason: str, detail: str, *, warned: bool = False
) -> Step:
    return move_step(
        step,
        "finish",
        state,
        now_ms=now_ms,
        reason=reason,
        detail=brief(detail),
        warned=warned,
    )


def _timed_out(spec: StepSpec, step: Step, now_ms: int) -> Step | None:
    if not step.due_ms or now_ms < step.due_ms:
        return None
    assert spec.gate is not None, "only a gate has a timeout"
    target: StepState = "succeeded" if spec.gate.on_timeout == "approve" else "failed"
    detail = f"the gate timed out: {spec.gate.on_timeout}"
    if step.wait and (missed := awaited(step.wait, with_filter=False)):
        detail = brief(f"it timed out while it waited for the {missed}")
    return move_step(
        step, "timeout", target, now_ms=now_ms, reason="gate_timeout", detail=detail, due_ms=0
    )


# -- maps


def is_hopeless(spec: StepSpec, step: Step, census: Census) -> bool:
    """Return whether so many members have failed that the step can no longer succeed."""
    failed = census.states["failed"] + census.states["cancelled"]
    return failed > step.members - needed_of(spec, step.members)


def end_of_map(draft: Draft, name: str, step: Step, *, stopped: bool) -> Step | None:
    """Return the final record of a mapped step, or None if it has open or future members."""
    spec, census = draft.plan.graph.nodes[name].spec, draft.census(name)
    over = stopped or is_hopeless(spec, step, census)
    if census.open or (census.made < step.members and not over):
        return None
    succeeded, needed = census.states["succeeded"], needed_of(spec, step.members)
    detail = f"{succeeded} of {step.members} items succeeded, {needed} needed"
    state: StepState = "succeeded" if succeeded >= needed else "failed"
    if census.cached:
        detail = f"{detail}, {census.cached} cached"
    if state == "failed" and census.failed is not None:
        index, first = census.failed
        detail = f"{detail}; item {index}: {why_it_ended(first)}"
    if census.warnings is not None:
        index, warnings = census.warnings
        of_item = (
            prefixed(f"item {index}", each) for each in warnings if each not in step.warnings
        )
        step = replace(step, warnings=bounded((*step.warnings, *of_item)))
    if stopped and state == "failed":
        state = "cancelled"
    warned = state == "succeeded" and census.warned > 0
    reason = CACHED if census.cached == step.members else "map"
    return _finish(step, state, draft.now_ms, reason, detail, warned=warned)
