"""Repeat a finished run as a new run that reuses the earlier run's results.

The new run has the inputs of the old one. It also has the same definition and datasets, unless it
asks for the latest. Then `commits` has the current commits of its Git refs, as far as they are
known. `reused_steps.py` decides which steps it keeps.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors import limits
from actors.core.dag.carried import written_inputs
from actors.core.dag.definition import PipelinePlan, current_plan, plan_of
from actors.core.dag.resumed_steps import steps_with_checkpoints
from actors.core.dag.states import first_run
from actors.core.dag.step_files import sets_of
from actors.core.dag.trigger import NotBegun, begin, inputs_of, is_closed, runs_to_reuse
from actors.core.dag.undone_steps import keeping_start
from actors.core.files.references import is_sent
from actors.core.job.origin.commits import commits_of_run
from actors.core.store.txn import Txn, at, with_checks
from actors.core.store.view import View
from actors.core.text.rerun_choices import MAY_BE_UNDONE, rerun_choices
from actors.core.text.written_numbers import plain, written_text
from actors.errors import Conflict
from actors.model import keys
from actors.model.cause import Cause, retried
from actors.model.run import RUN_TERMINAL, Run


def rerun(
    view: View,
    old_id: str,
    *,
    run_id: str,
    since: str | None,
    now_ms: int,
    cause: Cause | None = None,
    principal: str = "",
    trace: str = "",
    body_hash: str = "",
    no_cache: bool = False,
    resume: bool = False,
    latest: bool = False,
    commits: dict[str, str] | None = None,
) -> Txn | NotBegun:
    """Return the rerun of a finished run. `cause` says who asks for it.

    `since` is `failed`, `start` or a step. None means `failed`, but raises Conflict if that would
    reuse steps that a `finally` may have undone.
    """
    run = repeat_of(
        view, old_id, since=since or "failed", latest=latest, commits=commits, now_ms=now_ms
    )
    if isinstance(run, NotBegun):
        return run
    if resume and since == "start":
        return NotBegun("rerun", "a rerun from the start reuses nothing, so it can't resume")
    if resume and not steps_with_checkpoints(view, old_id):
        return NotBegun("rerun", f"no step of run {old_id} has a checkpoint to resume")
    if since is None and (start := keeping_start(view, run)):
        asked = {"--latest": latest, "--resume": resume, "--no-cache": no_cache}
        choices = rerun_choices(old_id, start, [flag for flag in asked if asked[flag]])
        raise Conflict(
            f"say where the rerun starts, because {MAY_BE_UNDONE}",
            remedy="\n".join(f"{purpose}, use `{command}`." for purpose, command in choices),
        )
    run = replace(
        run,
        cause=cause or run.cause,
        principal=principal,
        trace=trace,
        body_hash=body_hash,
        no_cache=no_cache or run.no_cache,
        resumes=old_id if resume else "",
    )
    begun = begin(view, run_id, run, now_ms)
    if isinstance(begun, NotBegun):
        return begun
    old = view.get(keys.run(old_id))
    assert old is not None, "it has finished"
    current = [at(keys.pipeline(run.pipeline), run.pipeline_revision)] if latest else []
    return with_checks(begun, [at(keys.run(old_id), old.revision), *current])


def repeat_of(
    view: View,
    old_id: str,
    *,
    since: str,
    latest: bool,
    commits: dict[str, str] | None,
    now_ms: int,
) -> Run | NotBegun:
    """Return the record of a rerun, without the facts of the request that asks for it."""
    entry = view.get(keys.run(old_id))
    if entry is None or entry.record.state not in RUN_TERMINAL:
        return NotBegun("rerun", f"run {old_id} has not finished")
    old = _updated(view, entry.record) if latest else entry.record
    if isinstance(old, NotBegun):
        return old
    plan = plan_of(view, old.definition)
    if plan is None:
        return NotBegun("pipeline", f"the definition of {old.pipeline} no longer exists")
    if _has_lost_files(view, old.definition, plan):
        why = "the files of the run's definition were deleted to make room for newer files"
        return NotBegun("rerun", f"{why}; add --latest, or `jobctl apply` the old files again")
    if since not in ("failed", "start") and since not in plan.graph.nodes:
        return NotBegun("rerun", f"{old.pipeline} has no step {since!r}")
    reuses = () if since == "start" else runs_to_reuse(view, old_id)
    if since != "start" and not reuses:
        why = f"the run already reuses steps from {limits.REUSED_RUNS} earlier runs"
        return NotBegun("rerun", f"{why}; rerun it from the start")
    return Run(
        state=first_run("trigger", "pending"),
        since_ms=now_ms,
        pipeline=old.pipeline,
        definition=old.definition,
        pipeline_revision=old.pipeline_revision,
        created_ms=now_ms,
        inputs=old.inputs,
        inputs_text=old.inputs_text,
        inputs_digest=old.inputs_digest,
        parent_run=old_id,
        rerun_from=since,
        reuses=reuses,
        cause=retried(old_id, old.cause),
        labels=old.labels,
        no_cache=old.no_cache,
        withheld=old.withheld,
        latest=latest,
        commits=(commits or {}) if latest else commits_of_run(view, old),
    )


def start_to_confirm(view: View, old_id: str) -> str:
    """Return the `since` that keeps a run's steps, if a rerun is refused without it, or ""."""
    run = repeat_of(view, old_id, since="failed", latest=False, commits=None, now_ms=0)
    return "" if isinstance(run, NotBegun) else keeping_start(view, run)


def _has_lost_files(view: View, definition: str, plan: PipelinePlan) -> bool:
    owner = keys.definition(definition)
    for digest in sets_of(plan.spec):
        was_dropped = view.get(keys.file_reference(digest, owner)) is None
        if was_dropped and not is_sent(view, digest):  # somebody may have sent them again
            return True
    return False


def _updated(view: View, old: Run) -> Run | NotBegun:
    """Return a run with its pipeline's current definition, and the inputs that this takes."""
    current, plan = view.get(keys.pipeline(old.pipeline)), current_plan(view, old.pipeline)
    if current is None or plan is None:
        why = f"the pipeline {old.pipeline} has been deleted, so it has no latest definition"
        return NotBegun("rerun", why)
    given, schema = written_inputs(view, old), plan.spec.inputs or {}
    if is_closed(schema):
        given = {name: given[name] for name in given if name in schema.get("properties", {})}
    inputs = inputs_of(plan.spec, given)
    if isinstance(inputs, NotBegun):
        why = f"the run's inputs don't fit the latest definition ({inputs.detail})"
        return NotBegun("rerun", f"{why}; give each new input a default, or trigger a new run")
    return replace(
        old,
        definition=current.record.definition,
        pipeline_revision=current.revision,
        inputs=plain(inputs),
        inputs_text=written_text(inputs),
        inputs_digest="",
        labels=plan.spec.labels,
    )
