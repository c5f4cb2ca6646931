"""Build the views of pipelines, runs and steps from their stored records."""

from __future__ import annotations

from collections import Counter
from functools import partial
from itertools import islice
from typing import Any, Final

import msgspec

from actors.core import dag
from actors.core.dag.definition import is_outdated
from actors.core.dag.description import description_of
from actors.core.dag.notices import run_notices
from actors.core.dag.rerun import start_to_confirm
from actors.core.dag.resumed_steps import steps_with_checkpoints
from actors.core.dag.wait import awaited
from actors.core.job.display.sentence import sentence_of
from actors.core.job.work import load_job
from actors.core.pipeline_spec import written_form
from actors.core.store.view import Entry, View
from actors.core.text.stored_notices import message_of
from actors.core.trigger.step_webhooks import receives
from actors.model import keys
from actors.model.job import TERMINAL
from actors.model.pipeline import Pipeline
from actors.model.run import RUN_TERMINAL, STEP_TERMINAL, Run, RunSummary, Step, StepSummary
from actors.model.target import Target
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.view_builders.health import health_view
from jobd.api.views.notice_views import NoticeView, messages_of
from jobd.api.views.run_views import (
    PipelineDetail,
    PipelineView,
    RunDetail,
    RunView,
    ShownState,
    StepView,
    WaitingGate,
)

_LISTED_GATES: Final = 3
_VALUE_CHARS: Final = 48
_TEXT_CHARS: Final = 240


def pipeline_view(view: View, name: str, entry: Entry[Pipeline]) -> PipelineView:
    """Return a pipeline as it is listed."""
    return PipelineView(**_pipeline(view, name, entry))


def pipeline_detail(view: View, name: str, entry: Entry[Pipeline]) -> PipelineDetail:
    """Return a pipeline with its spec."""
    plan = dag.plan_of(view, entry.record.definition)
    assert plan is not None, "a pipeline keeps its definition"
    return PipelineDetail(**_pipeline(view, name, entry), spec=written_form(plan.spec))


def _pipeline(view: View, name: str, entry: Entry[Pipeline]) -> dict[str, Any]:
    record = entry.record
    return {
        "name": name,
        "revision": entry.revision,
        "steps": record.steps,
        "description": record.description,
        "labels": record.labels,
        "definition": record.definition,
        "created_at": stamp_or_none(record.created_ms),
        "updated_at": stamp(record.updated_ms),
        "updated_by": record.principal,
        "warnings": list(record.warnings),
        "health": health_view(view, keys.pipeline(name)),
        "paused": _is_paused(view, name),
    }


def _is_paused(view: View, pipeline: str) -> bool:
    for starter in (view.get(keys.schedule(pipeline)), view.get(keys.trigger(pipeline))):
        if (
            starter
            and starter.record.target == Target("pipeline", pipeline)
            and starter.record.paused
        ):
            return True
    return False


def run_view(view: View, run_id: str, entry: Entry[Run]) -> RunView:
    """Return a run as it is listed."""
    steps = _states(view, run_id, entry.record)
    gates = (
        _waiting_gates(view, run_id, entry.record, is_narrow=False) if "waiting" in steps else []
    )
    return RunView(**_run(view, run_id, entry.record, entry.revision, steps), gates=gates)


def ended_run_view(view: View, summary: RunSummary) -> RunView:
    """Return a run of the history as it is listed."""
    return RunView(**_run(view, summary.id, summary.run, summary.revision, _count(_graph(summary))))


def run_detail(view: View, summary: RunSummary, *, is_narrow: bool) -> RunDetail:
    """Return a run with its steps. A narrow token doesn't learn what their jobs wait for."""
    run = summary.run
    graph = [
        _with_texts(
            view, summary, _with_wait(view, run, told, is_narrow=is_narrow), is_narrow=is_narrow
        )
        for told in summary.steps
    ]
    steps = {told.name: told.step for told in summary.steps if told.step}
    notices = list(map(NoticeView.of, run_notices(view, summary.id, run, steps)))
    has_failures = run.state in RUN_TERMINAL and run.state != "succeeded"
    return RunDetail(
        **_run(view, summary.id, run, summary.revision, _count(graph)),
        gates=_waiting_gates(view, summary.id, run, is_narrow=is_narrow),
        inputs=run.inputs,
        outputs=run.outputs,
        definition=run.definition,
        pipeline_revision=run.pipeline_revision,
        graph=graph,
        commits=run.commits,
        checkpoints=steps_with_checkpoints(view, summary.id) if has_failures else [],
        outdated=is_outdated(view, run),
        keeping_start=start_to_confirm(view, summary.id) if has_failures else "",
        warnings=messages_of(each for each in notices if not each.where),
        notices=notices,
    )


def _waiting_gates(view: View, run_id: str, run: Run, *, is_narrow: bool) -> list[WaitingGate]:
    steps = view.scan(keys.steps_of(run_id))
    names = (keys.step_parts(key)[1] for key, entry in steps if entry.record.needs_approval)
    describe = partial(description_of, view, run_id, run, shows_outputs=not is_narrow)
    return [
        WaitingGate(name, _shortened(describe(name), _TEXT_CHARS))
        for name in islice(names, _LISTED_GATES)
    ]


def _inputs_summary(view: View, run: Run) -> str:
    """Return the inputs on one line. Defaults and long values come last, and may be cut off."""
    if run.inputs_digest:
        return "(large inputs)"
    plan = dag.plan_of(view, run.definition) if run.inputs else None
    known = (plan.spec.inputs or {}).get("properties", {}) if plan is not None else {}

    def is_default(name: str) -> bool:
        schema = known.get(name)
        return isinstance(schema, dict) and schema.get("default") == run.inputs[name]

    texts = {
        name: value if isinstance(value, str) else msgspec.json.encode(value).decode()
        for name, value in islice(run.inputs.items(), _TEXT_CHARS)
    }
    names = sorted(texts, key=lambda name: (is_default(name), len(texts[name]) > _VALUE_CHARS))
    line = " ".join(f"{name}={_shortened(texts[name], _VALUE_CHARS)}" for name in names)
    return line if len(line) <= _TEXT_CHARS else f"{line[: _TEXT_CHARS - 1]}…"


def _shortened(text: str, most: int) -> str:
    """Return a text on one line, without its middle if it is too long. Paths differ at the end."""
    if len(text) > most:
        text = f"{text[: most // 2]}…{text[1 - most // 2 :]}"
    return " ".join(text.split())


def _with_texts(view: View, summary: RunSummary, step: StepView, *, is_narrow: bool) -> StepView:
    token = view.get(keys.token(step.answered_by)) if step.answered_by else None
    return msgspec.structs.replace(
        step,
        description=description_of(
            view, summary.id, summary.run, step.name, shows_outputs=not is_narrow
        ),
        answered_by_name=token.record.name if token is not None else "",
    )


def _with_wait(view: View, run: Run, told: StepSummary, *, is_narrow: bool) -> StepView:
    """Return a step whose detail says what it waits for, or what its job waits for."""
    step, wait = _step(run, told), told.step.wait if told.step else None
    if step.state == "waiting" and wait and (text := awaited(wait, with_filter=not is_narrow)):
        if wait.path and not receives(view, run.pipeline, wait.path):
            text += ", which no longer exists; apply a pipeline that has it, or cancel the run"
        return msgspec.structs.replace(step, detail=f"it waits for the {text}", waits_for=text)
    work = load_job(view, step.job) if step.job and step.state == "running" else None
    if work is None or work.job.state in (*TERMINAL, "running"):
        return step
    text = work.job.state if is_narrow else sentence_of(view, work.job_id, work.job, work.spec)
    return msgspec.structs.replace(step, detail=f"its job is {text}")


def _graph(summary: RunSummary) -> list[StepView]:
    return [_step(summary.run, step) for step in summary.steps]


def _count(graph: list[StepView]) -> dict[str, int]:
    return dict(Counter([step.state for step in graph]))


def _states(view: View, run_id: str, run: Run) -> dict[str, int]:
    states: Counter[str] = Counter()
    for key, entry in view.scan(keys.steps_of(run_id)):
        if keys.step_parts(key)[2] is None:
            states[entry.record.state] += 1
    plan = dag.plan_of(view, run.definition)
    left = len(plan.graph.nodes) - states.total() if plan is not None else 0
    if left:
        states[_not_there(run)] += left
    return dict(states)


def _not_there(run: Run) -> ShownState:
    return "cancelled" if run.state in RUN_TERMINAL else "pending"


def _run(view: View, run_id: str, run: Run, revision: int, steps: dict[str, int]) -> dict[str, Any]:
    cause = run.cause
    return {
        "id": run_id,
        "pipeline": run.pipeline,
        "state": run.state,
        "reason": run.reason,
        "detail": run.detail,
        "created_at": stamp(run.created_ms),
        "started_at": stamp_or_none(run.started_ms),
        "finished_at": stamp(run.since_ms) if run.state in RUN_TERMINAL else None,
        "stop_requested": run.stop_ms > 0,
        "steps": steps,
        "labels": run.labels,
        "parent_run": run.parent_run or None,
        "rerun_from": run.rerun_from or None,
        "of_run": run.of_run or None,
        "of_step": run.of_step or None,
        "cause": None if cause is None else {"kind": cause.kind, "id": cause.id},
        "revision": revision,
        "archived": view.get(keys.run(run_id)) is None,
        "date": run.date or None,
        "withheld": run.withheld,
        "caller": run.caller or None,
        "inputs_summary": _inputs_summary(view, run),
    }


def _step(run: Run, told: StepSummary) -> StepView:
    step = told.step or Step(state="running", since_ms=0)
    state = step.state if told.step is not None else _not_there(run)
    finished_at = stamp(step.since_ms) if step.state in STEP_TERMINAL else None
    items = {"total": step.members, **told.items} if step.members >= 0 else None
    has_continued = told.may_fail and step.state in ("failed", "cancelled")
    return StepView(
        name=told.name,
        state=state,
        kind=told.kind,
        needs=list(told.needs),
        is_final=told.is_final,
        reason=step.reason,
        detail=step.detail,
        job=step.job or None,
        run=step.run or None,
        started_at=stamp_or_none(step.started_ms),
        finished_at=finished_at,
        due_at=stamp_or_none(step.due_ms),
        items=items,
        continued=has_continued,
        reused=step.reused or None,
        answered_by=step.by or None,
        warnings=list(map(message_of, step.warnings)),
    )
