"""Start a step: evaluate its conditions, fill in its templates, and create its job or sub-run.

Rules of this file:
- The draft checks both `absent(step/<run>/<name>)` and `at(run)`, so a step starts only once, and
  never after a stop.
- One transaction writes both the step and its job or sub-run, so neither exists without the other.
- A step that can't start fails with the reason, such as a template without a value or a spec that
  its input makes invalid. The step is never retried and never holds up the run.
- A step starts as `running` even if its job is a cache hit. The next transaction finishes the step,
  because only then can later steps read the job's output and artifacts from the view.
- Between a failed sub-run and the next, a step stays `running` and has a `due_ms`. The next one
  starts under `at(step)`, so each failure is retried only once.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Any

import msgspec

from actors import limits
from actors.core.dag.condition import Judged, judge_condition
from actors.core.dag.draft import Draft
from actors.core.dag.expression import Expression, judge
from actors.core.dag.graph import STATUSES, Node, split_status
from actors.core.dag.lineage import is_within
from actors.core.dag.missing_values import (
    bounded,
    filled,
    gaps_in_text,
    left_out_source,
    tolerated,
    unwritten_outputs,
)
from actors.core.dag.resumed_steps import job_to_resume, run_to_resume
from actors.core.dag.reused_steps import earlier_item, earlier_sub_run, place_of_items
from actors.core.dag.run_datasets import with_datasets
from actors.core.dag.states import first_step, move_step
from actors.core.dag.step_artifacts import with_jobs
from actors.core.dag.step_changes import Changes
from actors.core.dag.step_files import entries_of
from actors.core.dag.sub_run_policy import POLICY_KEYS, policy_as_job
from actors.core.dag.sub_run_retry import retry_delay_ms
from actors.core.dag.template import TemplateError, refs_in
from actors.core.dag.trigger import NotBegun, takes_input, trigger
from actors.core.dag.values import Values
from actors.core.dag.verdict import so_far
from actors.core.dag.wait import begin_wait
from actors.core.job.accept import accept
from actors.core.job.caching.cache import refreshing
from actors.core.job.files.checkpoint import CHECKPOINT_GONE
from actors.core.job.origin.input import date_errors
from actors.core.job.resume import with_updates
from actors.core.job.spans import run_span
from actors.core.job.work import brief
from actors.core.python.own_keys import NO_GROUP, is_group_input
from actors.core.records.content import value_of
from actors.core.spec.job import job_from_mapping
from actors.core.spec.problems import shown
from actors.core.store.level import too_new
from actors.core.text.written_numbers import decode_written, encode_written, plain
from actors.core.upgrade.earlier import place_stored
from actors.errors import Busy, Conflict, Forbidden, InvalidInput, InvalidSpec, NotFound, TooLarge
from actors.model import keys
from actors.model.cause import Cause
from actors.model.job_defaults import with_earlier_defaults
from actors.model.notice import Notice
from actors.model.pipeline import StepSpec
from actors.model.run import Run, Step
from actors.model.spec import JobSpec
from actors.model.templates import CODE


class _Unstartable(Exception):
    """The reason why a step failed before it could start."""

    def __init__(self, reason: str, detail: str) -> None:
        super().__init__(detail)
        self.reason = reason


def start_step(draft: Draft, node: Node) -> None:
    """Start a step whose dependencies have finished, or decide that it doesn't run."""
    name = node.spec.name
    if unmet := _unmet(draft, node):
        draft.put_step(name, _omitted(draft, unmet))
        return
    values, warnings = draft.values(so_far(draft), node.spec), list[Notice]()
    try:
        with _using_values():
            step = _decide(draft, node, values, warnings)
    except _Unstartable as error:
        step = _failed(draft, error)
    _put(draft, name, _warned(step, (*warnings, *gaps_in_text(values))))


def _decide(draft: Draft, node: Node, values: Values, warnings: list[Notice]) -> Step:
    """Return a step's first record, and add to `warnings`. Raises TemplateError, _Unstartable."""
    spec = node.spec
    judged = judge_condition(node.condition, values) if node.condition else Judged(True)
    warnings += judged.warnings
    if not judged.holds:
        state = first_step("skip", "skipped")
        why = brief(f"if: {spec.condition}" + (f" ({judged.seen})" if judged.seen else ""))
        return Step(state=state, since_ms=draft.now_ms, reason="if", detail=why)
    if spec.is_final and (source := left_out_source(spec, values)):
        return _omitted(draft, _lacking(draft, source))
    warnings += tolerated(unwritten_outputs(spec, values), values)
    return _begin(draft, spec, values)


@contextmanager
def _using_values(reason: str = "template") -> Iterator[None]:
    """Fail the step if a value is missing or wrong."""
    try:
        yield
    except TemplateError as error:
        raise _Unstartable(reason, str(error)) from None


def _omitted(draft: Draft, why: str) -> Step:
    state = first_step("omit", "omitted")
    return Step(state=state, since_ms=draft.now_ms, reason="depends", detail=why)


def _lacking(draft: Draft, name: str) -> str:
    return f"it needs {name}, which is {draft.steps[name].state}"


def _warned(step: Step, warnings: Iterable[Notice]) -> Step:
    return msgspec.structs.replace(step, warnings=bounded((*step.warnings, *warnings)))


def continue_step(draft: Draft, spec: StepSpec, waiting: Step) -> None:
    """Start the work of a step whose trigger has fired, or finish a step that has no work."""
    step = Step(state="succeeded", since_ms=0, started_ms=waiting.started_ms, reason="trigger")
    values = draft.values(so_far(draft), spec)
    if spec.has_work:
        try:
            step = _begin_work(draft, spec, values)
        except _Unstartable as error:
            step = _failed(draft, error)
    step = _warned(_with_history(step, waiting), gaps_in_text(values))
    before = msgspec.structs.replace(step, state="waiting")
    _put(draft, spec.name, move_step(before, "trigger", step.state, now_ms=draft.now_ms))


def _with_history(step: Step, before: Step) -> Step:
    return msgspec.structs.replace(step, warnings=before.warnings, wait=before.wait, by=before.by)


def _put(draft: Draft, name: str, step: Step) -> None:
    draft.put_step(name, step)
    if step.members > 0:
        grow(draft, name)


def is_satisfied(draft: Draft, name: str) -> bool:
    """Return whether a finished step allows the steps that need it to start."""
    step = draft.steps.get(name)
    if step is None:
        return False
    if step.state in ("failed", "cancelled"):
        return draft.plan.graph.nodes[name].spec.continue_on_failure
    return step.state == "succeeded"


def _unmet(draft: Draft, node: Node) -> str:
    """Return the reason why a step can't run, or "" if it can."""
    for name in node.requires:
        if not is_satisfied(draft, name):
            return _lacking(draft, name)
    if node.depends is not None and not _holds(draft, node.depends):
        return brief(f"depends: {node.spec.depends}")
    return ""


def _holds(draft: Draft, depends: Expression) -> bool:
    def ask(name: str) -> bool:
        step, status = split_status(name)
        if not status:
            return is_satisfied(draft, step)
        return draft.steps[step].state in STATUSES[status]

    return bool(judge(depends, ask))


def _begin(draft: Draft, spec: StepSpec, values: Values) -> Step:
    """Return the first record of a step. Raises TemplateError and _Unstartable."""
    if spec.gate is None and not spec.trigger:
        return _begin_work(draft, spec, values)
    try:
        return begin_wait(draft, spec, values)
    except InvalidSpec as error:
        raise _Unstartable("spec", _first_problems(error)) from None
    except InvalidInput as error:
        raise _Unstartable("spec", error.message) from None
    except Busy as error:
        raise _Unstartable("busy", error.message) from None


def _begin_work(draft: Draft, spec: StepSpec, values: Values) -> Step:
    now_ms = draft.now_ms
    if spec.map is None:
        with draft.checking():
            return _work(draft, spec, values)
    items = _items(spec, values)
    if not items:
        state = first_step("empty", "succeeded")
        return Step(state=state, since_ms=now_ms, started_ms=now_ms, members=0)
    state = first_step("start", "running")
    return Step(state=state, since_ms=now_ms, started_ms=now_ms, members=len(items))


def _items(spec: StepSpec, values: Values) -> list[Any]:
    assert spec.map is not None, "only a mapped step has items"
    with _using_values("map"):
        items = filled(spec.map.over, values)
    if items is None:
        return []
    if not isinstance(items, list):
        raise _Unstartable("map", f"map.over must be a list, but its value is {shown(items)}")
    if len(items) > limits.MAP_ITEMS:
        raise _Unstartable(
            "map", f"map.over has {len(items)} items; the limit is {limits.MAP_ITEMS} (MAP_ITEMS)"
        )
    return items


# -- the members of a map


def needed_of(spec: StepSpec, count: int) -> int:
    """Return how many of a map's items must succeed."""
    assert spec.map is not None, "only a mapped step has items"
    if spec.map.min_percent:
        return -(-count * spec.map.min_percent // 100)
    return count if spec.map.min_success < 0 else min(count, spec.map.min_success)


def grow(draft: Draft, name: str) -> None:
    """Create a mapped step's next members in list order, as far as its parallelism allows."""
    node, step, census = draft.plan.graph.nodes[name], draft.steps[name], draft.census(name)
    spec = node.spec
    if step.state != "running" or census.made >= step.members or draft.is_full:
        return
    assert spec.map is not None, "only a mapped step has members"
    values = draft.values(so_far(draft), spec)
    try:
        items = _items(spec, values)
    except _Unstartable as error:  # only where an output was deleted by hand in the meantime
        if census.open:
            return
        draft.rest_on(name, census.made)
        failed = move_step(
            step,
            "finish",
            "failed",
            now_ms=draft.now_ms,
            reason=error.reason,
            detail=brief(str(error)),
        )
        draft.put_step(name, failed)
        return
    most = spec.map.parallelism or step.members
    # No member may be created after its map has ended.
    draft.rest_on(name)
    place = place_of_items(draft.view, draft.run, draft.plan.graph, draft.steps, name)
    while census.made < step.members and len(census.open) < most and not draft.is_full:
        index = census.made
        values.select_item(items, index)
        earlier = earlier_item(draft.view, draft.run, place, name, index)
        try:
            with draft.checking():
                member = earlier or _work(draft, spec, values)
        except _Unstartable as error:
            member = _failed(draft, error)
        draft.put_step(name, _warned(member, gaps_in_text(values)), index)


# -- retries of sub-runs


def retried(
    draft: Draft, spec: StepSpec, step: Step, failed: Step, index: int | None, *, stopped: bool
) -> Step | None:
    """Return the record of a step whose sub-run has failed, or None while it waits.

    `failed` is its record if there is no further attempt.
    """
    now_ms, attempts = draft.now_ms, step.retries + 1
    if not POLICY_KEYS & spec.job.keys():
        return failed
    if step.due_ms > now_ms and not stopped:
        return None
    values = draft.values(so_far(draft), spec)
    try:
        if index is not None:
            values.select_item(_items(spec, values), index)
        if not step.due_ms:
            retry = _policy(draft, _filled(spec, values)[1]).retry
            if (delay_ms := retry_delay_ms(draft.view, retry, failed)) is None:
                tried = f"after {attempts} attempts: " if step.retries else ""
                return msgspec.structs.replace(failed, detail=brief(tried + failed.detail))
            why = brief(f"attempt {attempts} of {retry.max_attempts} failed: {failed.detail}")
            waits = {"due_ms": now_ms + delay_ms, "reason": failed.reason, "detail": why}
            if not stopped:
                return move_step(step, "retry", "running", now_ms=now_ms, **waits)
        if stopped:
            ended = {"due_ms": 0, "reason": "stopped", "detail": draft.run.stop_reason}
            return move_step(step, "finish", "cancelled", now_ms=now_ms, **ended)
        with draft.checking():
            again = _work(draft, spec, values, after=step.run)
    except _Unstartable as error:
        detail = brief(str(error))
        return msgspec.structs.replace(failed, due_ms=0, reason=error.reason, detail=detail)
    again = _with_history(again, step)
    return msgspec.structs.replace(again, started_ms=step.started_ms, retries=attempts)


def _policy(draft: Draft, mapping: dict[str, Any]) -> JobSpec:
    """Return a job with the `retry` and `timeout` of a sub-run. Raises _Unstartable."""
    return _read(policy_as_job(mapping), draft.now_ms)


# -- what does it


def _filled(spec: StepSpec, values: Values) -> tuple[tuple[Any] | None, dict[str, Any]]:
    """Return a step's input, and its other keys but for its code. Raises _Unstartable."""
    left_out = ("input", "trigger", *CODE) if spec.trigger else ("input", *CODE)
    written = {key: item for key, item in spec.job.items() if key not in left_out}
    with _using_values():
        return _input(spec, values), filled(written, values)


def _work(draft: Draft, spec: StepSpec, values: Values, after: str = "") -> Step:
    """Create the job or the sub-run of a step or a member. Raises _Unstartable.

    `after` is the failed sub-run that the new one replaces.
    """
    given, mapping = _filled(spec, values)
    given = _with_payload(draft, spec, given)
    resumes = _to_resume(draft, spec, values.index) if draft.run.resumes else ""
    if spec.pipeline:
        node, index = draft.plan.graph.nodes[spec.name], values.index
        repeats = "" if after else earlier_sub_run(draft.view, draft.run, node, draft.steps, index)
        timeout_ms = _policy(draft, mapping).timeout_ms or 0
        return _sub_run(draft, spec, given, resumes and (after or resumes), repeats, timeout_ms)
    if dict(entries_of(mapping, "secret")).keys() - dict(entries_of(spec.job, "secret")).keys():
        raise _Unstartable("files", "data can't add a secret to files; name it in the pipeline")
    _as_text(mapping, spec.job)
    place_stored(mapping, spec.job)
    mapping |= {key: spec.job[key] for key in CODE if key in spec.job}
    if given is not None:
        mapping["input"] = given[0]
    name = spec.name if values.index < 0 else f"{spec.name}/{values.index}"
    return _job(draft, name, {"name": spec.name} | mapping, resumes)


def _with_payload(draft: Draft, spec: StepSpec, given: tuple[Any] | None) -> tuple[Any] | None:
    """Add the payload of a step's trigger to its input, as the trigger of a job or a run does."""
    wait = draft.steps[spec.name].wait if spec.trigger else None
    own = given[0] if given is not None and given[0] is not None else {}
    if wait is None or not wait.payload or not isinstance(own, dict):
        return given
    if spec.pipeline and not takes_input(draft.view, spec.pipeline, wait.payload_name):
        return given
    return (own | {wait.payload_name: value_of(draft.view, wait.payload, decode_written)},)


def _to_resume(draft: Draft, spec: StepSpec, index: int) -> str:
    """Return the job or the sub-run that a step or a member resumes, or "". Raises _Unstartable."""
    node, changes = draft.plan.graph.nodes[spec.name], Changes(draft.view, draft.run)
    if changes.is_new(node):
        return ""
    find = run_to_resume if spec.pipeline else job_to_resume
    earlier = find(draft.view, draft.run.resumes, spec.name, index if index >= 0 else None)
    if earlier and changes.has_other_items(node):
        why = "the map's list has changed, so the checkpoint may belong to another item"
        raise _Unstartable(CHECKPOINT_GONE, why)
    if earlier and spec.map is not None and any(refs_in(spec.map.over)):
        repeated = sorted(name for name in node.waits_for if not draft.steps[name].reused)
        if repeated:
            why = f"step {repeated[0]} ran again, so the checkpoint may belong to another item"
            raise _Unstartable(CHECKPOINT_GONE, why)
    return earlier


def _input(spec: StepSpec, values: Values) -> tuple[Any] | None:
    """Return the input that a step gets, None where it has none. Raises TemplateError."""
    if spec.input_from:
        whole = spec.input_from[0]
        if not whole.name:
            return (values.part_of(whole.job, whole.path),)
        parts = {each.name: values.part_of(each.job, each.path) for each in spec.input_from}
        return (parts,)
    if "input" in spec.job:
        return (filled(spec.job["input"], values),)
    if values.index >= 0:
        return (values.item,)
    return None


def _read(mapping: dict[str, Any], now_ms: int) -> JobSpec:
    try:
        return job_from_mapping(plain(mapping), now_ms=now_ms, is_stored=True)
    except InvalidSpec as error:
        raise _Unstartable("spec", _first_problems(error)) from None
    except TooLarge as error:
        raise _Unstartable("spec", error.message) from None


def _job(draft: Draft, name: str, mapping: dict[str, Any], resumes: str) -> Step:
    run, now_ms = draft.run, draft.now_ms
    spec = _read(mapping, now_ms)
    if is_group_input(spec.type, spec.backend, spec.input):  # its labels may come from an input too
        raise _Unstartable("spec", NO_GROUP)
    if ignored := draft.plan.written.ignore:
        spec = msgspec.structs.replace(spec, ignore=tuple(dict.fromkeys((*spec.ignore, *ignored))))
    if draft.plan.spec.confined:
        spec = msgspec.structs.replace(spec, confined=True)
    if draft.plan.spec.added:
        spec = with_earlier_defaults(spec)
    if errors := date_errors(spec, spec.input):
        raise _Unstartable("input", errors[0])
    if run.no_cache or _is_repeated(run, name):
        spec = refreshing(spec)
    if resumes:
        spec = _resuming(draft, name, spec, resumes)
    job_id = draft.new_id()
    try:
        files = with_jobs(draft.view, draft.run_id, draft.steps, spec.files)
        files = with_datasets(draft.view, run, files)
        head = draft.view.get(keys.definition(run.definition))
        origin = head.record.origin if head else None
        accepted = accept(
            draft.view,
            msgspec.structs.replace(spec, files=files, origin=origin, withheld=run.withheld),
            job_id,
            now_ms=now_ms,
            principal=run.principal,
            body_hash="",
            trace=run_span(draft.run_id, run.trace).traceparent,
            cause=Cause("run", draft.run_id, _depth(run.cause) + 1, _via(run.cause)),
            run=draft.run_id,
            step=name,
            retry_of=resumes or None,
            resumes=resumes,
        )
    except Conflict as error:
        raise _Unstartable(CHECKPOINT_GONE, error.message) from None
    except Forbidden as error:
        raise _Unstartable("spec", error.message) from None
    except Busy as error:
        raise _Unstartable("busy", error.message) from None
    except TooLarge as error:
        raise _Unstartable("input", error.message) from None
    except InvalidSpec as error:
        raise _Unstartable("files", _first_problems(error)) from None
    except NotFound as error:
        raise _Unstartable("files", error.message) from None
    if refusal := too_new(draft.view, accepted):  # a template has hidden this
        raise _Unstartable("spec", refusal.message)
    draft.begin(accepted)
    state = first_step("start", "running")
    return Step(state=state, since_ms=now_ms, started_ms=now_ms, job=job_id)


def _resuming(draft: Draft, name: str, spec: JobSpec, old_id: str) -> JobSpec:
    """Return a spec with the old job's priority and timeout, unless the definition has new ones."""
    node, changes = draft.plan.graph.nodes[name.partition("/")[0]], Changes(draft.view, draft.run)
    old = with_updates(draft.view, old_id, spec)
    return msgspec.structs.replace(
        spec,
        priority=(spec if changes.has_other(node, "priority") else old).priority,
        timeout_ms=(spec if changes.has_other(node, "timeout", "timeout_ms") else old).timeout_ms,
    )


def _is_repeated(run: Run, name: str) -> bool:
    """Return whether a rerun was asked to start from this step, or from this item's step."""
    return run.rerun_from == name.partition("/")[0] and run.rerun_from not in ("failed", "start")


def _first_problems(error: InvalidSpec) -> str:
    return "; ".join([f"{each.path}: {each.message}" for each in error.problems[:3]])


def _as_text(mapping: dict[str, Any], written: dict[str, Any]) -> None:
    """Convert the values of templates to text wherever a job spec expects text.

    A variable is then a secret only if the pipeline says so. Data that looks like a reference to a
    secret stays data.
    """
    for key in ("args", "command", "entrypoint"):
        if isinstance(mapping.get(key), list):
            mapping[key] = [_text(item) for item in mapping[key]]
    for key in ("cmd", "cwd", "image", "user", "module"):
        if key in mapping:
            mapping[key] = _text(mapping[key])
    for key in ("environment", "labels"):
        if isinstance(mapping.get(key), dict):
            own = written[key] if isinstance(written[key], dict) else {}
            mapping[key] = {
                name: item if isinstance(own.get(name), dict) else _text(item)
                for name, item in mapping[key].items()
            }


def _text(value: Any) -> str:
    if value is None:
        return ""
    return value if isinstance(value, str) else encode_written(value).decode()


def _sub_run(
    draft: Draft,
    spec: StepSpec,
    given: tuple[Any] | None,
    resumes: str,
    repeats: str,
    timeout_ms: int,
) -> Step:
    run, now_ms = draft.run, draft.now_ms
    depth = _depth(run.cause) + 1
    if depth > limits.CAUSE_DEPTH:
        raise _Unstartable(
            "depth", f"runs are nested more than {limits.CAUSE_DEPTH} levels deep (CAUSE_DEPTH)"
        )
    if is_within(draft.view, run, spec.pipeline):
        raise _Unstartable("loop", f"the pipeline {spec.pipeline} can't be a step of its own run")
    run_id = draft.new_id()
    try:
        begun = trigger(
            draft.view,
            spec.pipeline,
            run_id=run_id,
            inputs=given[0] if given is not None else None,
            now_ms=now_ms,
            cause=Cause("run", draft.run_id, depth, _via(run.cause)),
            principal=run.principal,
            caller=run.caller,
            trace=run_span(draft.run_id, run.trace).traceparent,
            resumes=resumes,
            repeats=repeats,
            timeout_ms=timeout_ms,
            of=(draft.run_id, spec.name),
            no_cache=run.no_cache or _is_repeated(run, spec.name),
            withheld=run.withheld,
        )
    except Busy as error:
        raise _Unstartable("busy", error.message) from None
    if isinstance(begun, NotBegun):
        raise _Unstartable(begun.reason, begun.detail)
    draft.begin(begun)
    state = first_step("start", "running")
    return Step(state=state, since_ms=now_ms, started_ms=now_ms, run=run_id)


def _via(cause: Cause | None) -> tuple[str, ...]:
    return cause.via if cause is not None else ()


def _depth(cause: Cause | None) -> int:
    return cause.depth if cause is not None else 0


def _failed(draft: Draft, error: _Unstartable) -> Step:
    state = first_step("spec", "failed")
    detail = brief(str(error))
    return Step(state=state, since_ms=draft.now_ms, reason=error.reason, detail=detail)
