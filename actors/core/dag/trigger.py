"""Start a run for a request, a schedule, an event, a webhook, a hook or another run.

Rules of this file:
- The transaction checks `absent` for the run and for both buckets of its id. So, like a job id, a
  run id is accepted only once (see `docs/internals/job-lifecycle.md`).
- The run names its definition by digest and rewrites the definition's head (see
  `actors.core.records.content`). This pins the definition, so it can't be deleted under the run.
- There are at most `RUNS` runs, whatever starts them, including finished runs that are not yet
  evicted. Pipelines that start each other multiply faster than any chain of causes ends.
- A run begins as `pending`. Its first advance starts its steps, or makes it wait for the pipeline's
  concurrency limit.
- The transaction checks `at(pipeline)`, so a run never starts with an outdated definition.
- The transaction rewrites the runs whose steps the new run reuses, so an eviction that has not seen
  the new run conflicts (see `docs/internals/job-lifecycle.md`).
"""

from __future__ import annotations

from itertools import islice
from typing import Any, NamedTuple

from msgspec.structs import replace

from actors import limits
from actors.core.dag.carried import keep_inputs, not_carried
from actors.core.dag.definition import current_plan, plan_of, refer
from actors.core.dag.draft import run_event
from actors.core.dag.missing_values import prefixed, with_warnings
from actors.core.dag.path import text_of_path
from actors.core.dag.run_datasets import keep_datasets
from actors.core.dag.states import first_run
from actors.core.job.origin.run_date import date_of, inherited_date
from actors.core.python.own_keys import hidden_from_schema
from actors.core.records import buckets
from actors.core.spec.date_formats import MALFORMED_DATE, date_problems, date_warnings
from actors.core.spec.json_schema import value_problems
from actors.core.spec.problems import format_path, shown
from actors.core.store.txn import Txn, absent, at, with_checks
from actors.core.store.view import View
from actors.core.text.spelling import did_you_mean
from actors.core.text.written_numbers import plain, written_text
from actors.errors import TooLarge
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.pipeline import PipelineSpec
from actors.model.run import RUN_TERMINAL, Run

_PROBLEMS = 5


class NotBegun(NamedTuple):
    """Why no run started: a reason (`pipeline`, `inputs`, `busy` or `rerun`) and a sentence."""

    reason: str
    detail: str


def trigger(
    view: View,
    name: str,
    *,
    run_id: str,
    inputs: Any,
    now_ms: int,
    cause: Cause | None = None,
    principal: str = "",
    caller: str = "",
    trace: str = "",
    body_hash: str = "",
    of: tuple[str, str] = ("", ""),
    no_cache: bool = False,
    resumes: str = "",
    repeats: str = "",
    timeout_ms: int = 0,
    date: str = "",
    withheld: bool = False,
) -> Txn | NotBegun:
    """Return the transaction that starts a run of a pipeline.

    For a sub-run, `of` is the parent run and its step, and `repeats` is an earlier sub-run whose
    unchanged steps it reuses. `inputs` is a mapping or None. Raises Busy if the store has no room
    for the inputs.
    """
    place = keys.pipeline(name)
    entry, plan = view.get(place), current_plan(view, name)
    if entry is None or plan is None:
        return NotBegun("pipeline", f"there is no pipeline {name!r}")
    given = inputs_of(plan.spec, inputs)
    if isinstance(given, NotBegun):
        return given
    run = Run(
        state=first_run("trigger", "pending"),
        since_ms=now_ms,
        pipeline=name,
        definition=entry.record.definition,
        pipeline_revision=entry.revision,
        created_ms=now_ms,
        inputs=plain(given),
        inputs_text=written_text(given),
        of_run=of[0],
        of_step=of[1],
        cause=cause,
        principal=principal,
        caller=caller,
        trace=trace,
        body_hash=body_hash,
        labels=plan.spec.labels,
        no_cache=no_cache,
        resumes=resumes,
        timeout_ms=timeout_ms,
        date=date,
        withheld=withheld,
    )
    if repeats and (reuses := runs_to_reuse(view, repeats)):
        run = replace(run, parent_run=repeats, rerun_from="failed", reuses=reuses, latest=True)
    begun, unchanged = begin(view, run_id, run, now_ms), (at(place, entry.revision),)
    return begun if isinstance(begun, NotBegun) else with_checks(begun, unchanged)


def runs_to_reuse(view: View, old_id: str) -> tuple[str, ...]:
    """Return a run and the runs that it reuses. Return none if it is gone, or they are too many."""
    old = view.get(keys.run(old_id))
    runs = (old_id, *old.record.reuses) if old is not None else ()
    known = tuple(run for run in runs if view.get(keys.run(run)) is not None)
    return known if len(known) <= limits.REUSED_RUNS else ()


def takes_input(view: View, name: str, key: str) -> bool:
    """Return whether a pipeline has an input of this name."""
    plan = current_plan(view, name)
    return plan is not None and key in (plan.spec.inputs or {}).get("properties", {})


def begin(view: View, run_id: str, run: Run, now_ms: int) -> Txn | NotBegun:
    """Return the transaction that writes a new run.

    Raises Busy if the store has no room for the run's inputs.
    """
    if view.count("run") >= limits.RUNS:
        return NotBegun(
            "busy",
            f"the limit of {limits.RUNS} runs (RUNS), including finished runs, has been reached",
        )
    reference, plan = refer(view, run.definition), plan_of(view, run.definition)
    if reference is None or plan is None:
        return NotBegun("pipeline", f"the definition of {run.pipeline} no longer exists")
    check, op = reference
    run = replace(run, date=run.date or inherited_date(view, run) or date_of(view, run))
    dates = date_warnings(plan.spec.inputs, run.inputs)
    placed = (prefixed(f"inputs{text_of_path(path)}", notice) for path, notice in dates)
    run = with_warnings(run, placed)
    run, named = keep_datasets(view, run_id, run, plan)
    try:
        run, held = keep_inputs(view, run_id, run)
    except TooLarge as error:
        return NotBegun("inputs", error.message)
    fine, hour = buckets.buckets_of(run_id)
    key = keys.run(run_id)
    reused = {each: old for each in map(keys.run, run.reuses) if (old := view.get(each))}
    same = [at(each, old.revision) for each, old in reused.items()]
    rewritten = [(each, encode(old.record)) for each, old in reused.items()]
    return Txn(
        checks=(absent(key), absent(fine), absent(hour), check, *held.checks, *named.checks, *same),
        ops=((key, encode(run)), op, *held.ops, *named.ops, *rewritten),
        events=(run_event("triggered", run_id, run),),
        now_ms=now_ms,
    )


def inputs_of(spec: PipelineSpec, given: Any) -> dict[str, Any] | NotBegun:
    """Return a run's inputs with their defaults filled in, after validating them."""
    if given is None:
        given = {}
    if not isinstance(given, dict):
        return NotBegun("inputs", "inputs must be a mapping of names to values")
    schema = spec.inputs or {}
    known = schema.get("properties", {})
    unknown = [name for name in given if name not in known]
    if unknown and is_closed(schema):  # a slip of the finger is not an input
        others = f"; it has {', '.join(list(known)[:_PROBLEMS])}" if known else ""
        names = [
            f"there is no input {shown(name)}{did_you_mean(name, known) or others}"
            for name in unknown[:_PROBLEMS]
        ]
        return NotBegun("inputs", "; ".join(names))
    written, given = defaults_of(spec) | given, plain(given)
    values = defaults_of(spec) | given
    if wrong := not_carried(values):
        return NotBegun("inputs", wrong)
    if schema and (hidden := hidden_from_schema(given, defaults_of(spec))):
        return NotBegun("inputs", hidden)
    found = value_problems(schema, values, _PROBLEMS)
    if not found and MALFORMED_DATE not in spec.ignore:
        found = list(islice(date_problems(schema, values), 1))
    if found:
        said = "; ".join([f"{format_path(path)}: {message}" for path, message in found])
        return NotBegun("inputs", said)
    return written


def defaults_of(spec: PipelineSpec) -> dict[str, Any]:
    """Return the default values of a pipeline's inputs."""
    return {
        name: item["default"]
        for name, item in (spec.inputs or {}).get("properties", {}).items()
        if isinstance(item, dict) and "default" in item
    }


def is_closed(schema: dict[str, Any]) -> bool:
    """Return whether a pipeline accepts only the inputs that its schema names."""
    if not schema or "patternProperties" in schema:
        return not schema
    return not schema.get("additionalProperties", "properties" not in schema)


def is_open(view: View, run_id: str) -> bool:
    """Return whether a run is in the view and has not ended."""
    entry = view.get(keys.run(run_id))
    return entry is not None and entry.record.state not in RUN_TERMINAL
