"""Handlers that repeat a finished run, and show beforehand what a rerun would do."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import msgspec

from actors.core import dag
from actors.core.dag.carried import whole
from actors.core.dag.definition import is_outdated
from actors.core.dag.rerun import repeat_of
from actors.core.dag.resumed_steps import steps_with_checkpoints
from actors.core.dag.reused_steps import Reuse, repeated_for_artifacts
from actors.core.dag.run_datasets import keep_datasets
from actors.core.dag.trigger import defaults_of
from actors.core.job.origin.commits import commits_of_run
from actors.core.pipeline_spec import written_form
from actors.core.spec.problems import shown
from actors.core.store.view import View
from actors.core.trigger.start import Refused
from actors.errors import NotFound
from actors.model import keys
from actors.model.run import Run
from jobd.api.gateway.gateway import Gateway
from jobd.api.gateway.refusal import refusal
from jobd.api.history.past_runs import check_present, summary_of
from jobd.api.routing.call import Call, Reply, once
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.routing.submitter import submitter_of
from jobd.api.views.run_views import PlannedStep, RerunPlan, RunBegun, RunDefinition

ROUTES: Final = Routes()


class RerunBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename={"since": "from"}):
    """Where the new run starts. `from` is `failed`, `start` or the name of a step.

    `failed` repeats the steps that did not succeed and every step after them. It is the default,
    unless the rerun would reuse steps after a step of `finally` has run. Then you must give `from`.
    With `no_cache`, steps run even if their results are cached, and replace those results.
    With `resume`, steps that did not succeed continue from their checkpoints.
    With `latest`, the run has the pipeline's current definition, and changed steps run again too.
    """

    since: str | None = None
    no_cache: bool = False
    resume: bool = False
    latest: bool = False


class RerunQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The rerun to plan. `since` is its `from`."""

    since: str = "failed"
    latest: bool = False


@ROUTES.add(
    "POST",
    "/runs/{id}/rerun",
    "run",
    "Repeat a finished run",
    example={"from": "failed"},
    returns=RunBegun,
    status=202,
    repeatable=True,
    headers=("Location",),
    errors=("conflict",),
)
async def rerun(call: Call[ChangeQuery, RerunBody]) -> Reply:
    """Repeat a finished run as a new run, reusing the steps that succeeded."""
    run_id = call.path("id")
    await check_present(call.gateway, run_id)
    written, new_id = await call.gateway.pipelines.rerun(
        run_id,
        call.body.since,
        resume=call.body.resume,
        latest=call.body.latest,
        commits=await _current_commits(call.gateway, run_id) if call.body.latest else None,
        no_cache=call.body.no_cache,
        principal=call.principal.token_id,
        request=call.request_key(f"rerun {run_id}"),
        cause=await submitter_of(call),
    )
    location = {"Location": f"/api/v1/runs/{new_id}"}
    view = call.gateway.view
    lost = repeated_for_artifacts(view, new_id)
    unused = [] if call.body.resume else steps_with_checkpoints(view, run_id)
    new = view.get(keys.run(new_id))
    outdated = new is not None and is_outdated(view, new.record)
    return once(written, RunBegun(new_id, written.key, lost, unused, outdated), headers=location)


@ROUTES.add(
    "GET", "/runs/{id}/rerun", "read", "Plan a rerun", returns=RerunPlan, errors=("conflict",)
)
async def plan_rerun(call: Call[RerunQuery, None]) -> Reply:
    """List the steps that a rerun would keep and repeat, with the reasons."""
    run_id, view, query = call.path("id"), call.gateway.view, call.query
    old = (await summary_of(call.gateway, run_id)).run
    await check_present(call.gateway, run_id)
    commits = await _current_commits(call.gateway, run_id) if query.latest else None
    run = repeat_of(
        view, run_id, since=query.since, latest=query.latest, commits=commits, now_ms=call.clock()
    )
    if isinstance(run, dag.NotBegun):
        raise refusal(Refused(*run))
    plan = dag.plan_of(view, run.definition)
    assert plan is not None, "or there would be no rerun"
    reuse = Reuse(view, keep_datasets(view, run_id, run, plan)[0], plan.graph)
    steps = [
        PlannedStep(name, name in reuse.kept, reason, name in reuse.changed)
        for name, reason in reuse.reasons.items()
    ]
    return Reply(RerunPlan(steps, list(_input_notes(view, old, run))))


async def _current_commits(gateway: Gateway, run_id: str) -> dict[str, str]:
    """Resolve the Git refs that a run has fetched again, so that unchanged steps can be kept."""
    run = gateway.view.get(keys.run(run_id))
    refs = commits_of_run(gateway.view, run.record) if run else {}
    return await gateway.resolve_refs(refs) if refs and gateway.resolve_refs else {}


def _input_notes(view: View, old: Run, new: Run) -> Iterator[str]:
    """A run doesn't know which of its inputs were defaults, so a new default doesn't apply."""
    before, after, inputs = _defaults(view, old), _defaults(view, new), whole(view, new).inputs
    for name, value in whole(view, old).inputs.items():
        if name not in inputs:
            yield f"the input {name} is left out, because the pipeline no longer has it"
        elif after.get(name) not in (before.get(name), value, None):
            default = shown(after[name])
            yield f"the input {name} stays {shown(value)}, although its default is now {default}"


def _defaults(view: View, run: Run) -> dict[str, object]:
    plan = dag.plan_of(view, run.definition)
    return defaults_of(plan.spec) if plan is not None else {}


@ROUTES.add("GET", "/runs/{id}/definition", "read", "Get a run's definition", returns=RunDefinition)
async def get_run_definition(call: Call[ReadQuery, None]) -> Reply:
    """Return the definition with which a run started, in the form that you would write."""
    run, view = (await summary_of(call.gateway, call.path("id"))).run, call.gateway.view
    plan = dag.plan_of(view, run.definition) if view.get(keys.definition(run.definition)) else None
    if plan is None:
        raise NotFound(
            "the run has moved to the history, which doesn't keep definitions",
            remedy="`jobctl cluster retention` sets how long runs are kept whole.",
        )
    return Reply(RunDefinition(written_form(plan.spec)))
