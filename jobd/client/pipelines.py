"""The methods of `client.pipelines` and `client.runs`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

from actors.model.run import RUN_TERMINAL
from jobd.api.base.problem import places_of
from jobd.api.views.event_views import EventView
from jobd.api.views.job_views import Source
from jobd.api.views.run_views import (
    PipelineDetail,
    PipelinePage,
    PipelinePut,
    PipelineRead,
    PipelineView,
    RerunPlan,
    RunBegun,
    RunDefinition,
    RunDetail,
    RunPage,
    RunView,
)
from jobd.api.views.story_views import RunStory
from jobd.client.endpoints import Ops
from jobd.client.event_pages import event_pages
from jobd.client.flow import Flow, Items, pages, until
from jobd.client.follow import Gap
from jobd.client.jobs import JobLike, id_of
from jobd.client.json_value import json_of
from jobd.client.operation import Operation, Spec, body_of
from jobd.client.sent_files import lost_warnings, with_spec
from jobd.client.spec_warnings import log_spec_warnings
from jobd.client.verb import Section, listing, verb
from jobd.client.work_notices import log_notices

C = TypeVar("C")
W = TypeVar("W", PipelinePut, PipelineRead)


class Pipelines(Section[C]):
    """Manage pipelines, which are named graphs of steps."""

    @verb
    def put(self, name: str, spec: Spec, *, if_match: int | None = None) -> Flow[PipelinePut]:
        """Create or update a pipeline from a mapping, YAML text or a path. Raises InvalidSpec."""
        return _with_pipeline(Ops.put_pipeline(name).only_if(if_match).into(PipelinePut), spec)

    @verb
    def validate(self, spec: Spec) -> Flow[PipelineRead]:
        """Validate a pipeline, and compare it with the stored version. Raises InvalidSpec."""
        return _with_pipeline(Ops.validate_pipeline().into(PipelineRead), spec, uploads=False)

    @verb
    def get(self, name: str) -> Operation[PipelineDetail]:
        """Return a pipeline with its spec. Raises NotFound."""
        return Ops.get_pipeline(name).into(PipelineDetail)

    @verb
    def source(self, name: str) -> Operation[Source]:
        """Return a pipeline's spec as YAML. Raises NotFound."""
        return Ops.get_pipeline_source(name).into(Source)

    @listing
    def list(self) -> Items[PipelineView]:
        """Yield the pipelines by name."""
        return pages(Ops.list_pipelines(), PipelinePage)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a pipeline; its runs continue. Raises NotFound, PreconditionFailed."""
        return Ops.delete_pipeline(name).only_if(if_match)

    @verb
    def trigger(
        self,
        name: str,
        inputs: Mapping[str, Any] | None = None,
        *,
        idempotency_key: str | None = None,
        no_cache: bool = False,
    ) -> Flow[RunBegun]:
        """Start a run. With `no_cache`, cached steps run too. Raises NotFound, InvalidInput."""
        from jobd.client.started_files import compare_started

        body = json_of({"inputs": dict(inputs or {}), "no_cache": no_cache})
        start = Ops.trigger_pipeline(name, body=body).with_key(idempotency_key)
        begun: RunBegun = yield start.into(RunBegun)
        yield from compare_started("run", begun.run_id, "start")
        return begun


class Runs(Section[C]):
    """Manage pipeline runs. Pass a run as its id, or as the result of `trigger` or `rerun`."""

    @verb
    def get(self, run: JobLike | RunBegun) -> Operation[RunDetail]:
        """Return a run with its steps. Raises NotFound."""
        return Ops.get_run(_id(run)).into(RunDetail)

    @listing
    def list(self, *, pipeline: str | None = None, state: Sequence[str] = ()) -> Items[RunView]:
        """Yield runs, newest first."""
        return pages(Ops.list_runs(pipeline=pipeline, state=state), RunPage)

    @verb
    def wait(self, run: JobLike | RunBegun, *, timeout_s: float | None = None) -> Flow[RunDetail]:
        """Wait until a run has finished, and log its warnings. Raises AskTimeout on timeout."""
        read = Ops.get_run(_id(run)).into(RunDetail)
        ended = yield from until(RUN_TERMINAL, read, "run", timeout_s)
        log_notices(ended, f"{ended.pipeline} (run {ended.id})")
        return ended

    @verb
    def why(self, run: JobLike | RunBegun) -> Operation[RunStory]:
        """Return the chain of causes that led to a run, and how its steps finished."""
        return Ops.why_run(_id(run)).into(RunStory)

    @listing
    def events(self, run: JobLike | RunBegun) -> Items[EventView | Gap]:
        """Yield the events of a run and its steps so far. Raises Incomplete if any are missing."""
        return event_pages(Ops.list_run_events(_id(run)))

    @verb
    def cancel(self, run: JobLike | RunBegun, reason: str = "") -> Operation[RunDetail]:
        """Cancel a run. A second call also cancels its `finally` steps."""
        return Ops.cancel_run(_id(run), body={"reason": reason}).into(RunDetail)

    @verb
    def rerun(
        self,
        run: JobLike | RunBegun,
        since: str | None = None,
        *,
        idempotency_key: str | None = None,
        no_cache: bool = False,
        resume: bool = False,
        latest: bool = False,
    ) -> Flow[RunBegun]:
        """Repeat a finished run from `failed`, `start` or a step. Raises NotFound, Conflict.

        The default is `failed`, but you must choose if a `finally` may have undone reused steps.
        With `resume`, steps that did not succeed continue from their checkpoints. With `latest`,
        the run has the pipeline's current definition, and changed steps run again too.
        """
        from jobd.client.rerun_notices import warn_of_rerun

        start = {"from": since} if since else {}
        body = json_of(start | {"no_cache": no_cache, "resume": resume, "latest": latest})
        again = Ops.rerun(_id(run), body=body).with_key(idempotency_key)
        begun: RunBegun = yield again.into(RunBegun)
        yield from warn_of_rerun(_id(run), begun.run_id, begun.outdated, begun.unused_checkpoints)
        return begun

    @verb
    def plan_rerun(
        self, run: JobLike | RunBegun, since: str = "failed", *, latest: bool = False
    ) -> Operation[RerunPlan]:
        """List the steps that a rerun would keep and repeat. Raises NotFound, Conflict."""
        return Ops.plan_rerun(_id(run), since=since, latest=latest).into(RerunPlan)

    @verb
    def definition(self, run: JobLike | RunBegun) -> Operation[RunDefinition]:
        """Return the definition with which a run started. Raises NotFound."""
        return Ops.get_run_definition(_id(run)).into(RunDefinition)

    @verb
    def delete(self, run: JobLike | RunBegun, *, even_if_kept: bool = False) -> Operation[None]:
        """Delete a finished run with its jobs, logs and artifacts. Raises NotFound, Conflict.

        If one of its jobs is kept, you need `even_if_kept`.
        """
        return Ops.delete_run(_id(run), even_if_kept=even_if_kept or None)

    @verb
    def answer(
        self, run: JobLike | RunBegun, step: str, *, approve: bool, comment: str = ""
    ) -> Operation[RunDetail]:
        """Approve or reject a gate. Raises NotFound, Conflict."""
        return Ops.answer_gate(
            _id(run), step, body=json_of({"approve": approve, "comment": comment})
        ).into(RunDetail)

    @verb
    def graph_svg(self, run: JobLike | RunBegun) -> Operation[bytes]:
        """Draw a run as an SVG image."""
        return Ops.draw_run(_id(run)).reading(body_of)


def _id(run: JobLike | RunBegun) -> str:
    return run.run_id if isinstance(run, RunBegun) else id_of(run)


def _with_pipeline(operation: Operation[W], spec: Spec, *, uploads: bool = True) -> Flow[W]:
    result = yield from with_spec(operation, spec, uploads=uploads)
    lost = places_of(lost_warnings(spec))
    result.warnings.extend(lost)
    if uploads:
        log_spec_warnings(lost, is_job=False)
    return result
