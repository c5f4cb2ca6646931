"""The methods of `client.pipelines` and `client.runs`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

import msgspec

from actors.model.run import RUN_TERMINAL
from jobd.api.views.run_views import (
    PipelineDetail,
    PipelinePage,
    PipelinePut,
    PipelineRead,
    PipelineView,
    RunBegun,
    RunDetail,
    RunPage,
    RunView,
)
from jobd.api.views.story_views import RunStory
from jobd.client.flow import Flow, Items, mint_key, pages, until
from jobd.client.jobs import JobLike, id_of
from jobd.client.json_value import json_of
from jobd.client.operation import (
    Operation,
    Spec,
    body_of,
    condition,
    nothing,
    operation,
    read,
    reads_as,
)
from jobd.client.sent_files import sent_document
from jobd.client.verb import Section, listing, verb

C = TypeVar("C")


class Pipelines(Section[C]):
    """Manage pipelines, which are named graphs of steps."""

    @verb
    def put(self, name: str, spec: Spec, *, if_match: int | None = None) -> Flow[PipelinePut]:
        """Create or update a pipeline from a mapping, YAML text or a path. Raises InvalidSpec."""
        body = yield from sent_document(spec)
        answer: PipelinePut = yield operation(
            "put_pipeline",
            reads_as(PipelinePut),
            params={"name": name},
            body=body,
            headers=condition(if_match),
            again="safe" if if_match is None else "once",
        )
        return answer

    @verb
    def validate(self, spec: Spec) -> Flow[PipelineRead]:
        """Validate a pipeline, and compare it with the stored version. Raises InvalidSpec."""
        body = yield from sent_document(spec, uploads=False)
        answer: PipelineRead = yield operation(
            "validate_pipeline", reads_as(PipelineRead), body=body
        )
        return answer

    @verb
    def get(self, name: str) -> Operation[PipelineDetail]:
        """Return a pipeline with its spec. Raises NotFound."""
        return read("get_pipeline", reads_as(PipelineDetail), params={"name": name})

    @listing
    def list(self) -> Items[PipelineView]:
        """Yield the pipelines by name."""
        return pages("list_pipelines", PipelinePage)

    @verb
    def delete(self, name: str, *, if_match: int | None = None) -> Operation[None]:
        """Delete a pipeline; its runs continue. Raises NotFound, PreconditionFailed."""
        params, headers = {"name": name}, condition(if_match)
        return operation("delete_pipeline", nothing, params=params, headers=headers, again="once")

    @verb
    def trigger(
        self,
        name: str,
        inputs: Mapping[str, Any] | None = None,
        *,
        idempotency_key: str | None = None,
        no_cache: bool = False,
    ) -> Operation[RunBegun]:
        """Start a run. With `no_cache`, cached steps run too. Raises NotFound, InvalidInput."""
        return operation(
            "trigger_pipeline",
            reads_as(RunBegun),
            params={"name": name},
            body=json_of({"inputs": dict(inputs or {})} | _cache_choice(no_cache)),
            key=mint_key(idempotency_key),
        )


class Runs(Section[C]):
    """Manage pipeline runs. Pass a run as its id, or as the result of `trigger` or `rerun`."""

    @verb
    def get(self, run: JobLike | RunBegun) -> Operation[RunDetail]:
        """Return a run with its steps. Raises NotFound."""
        return read("get_run", reads_as(RunDetail), params=_id(run))

    @listing
    def list(self, *, pipeline: str | None = None, state: Sequence[str] = ()) -> Items[RunView]:
        """Yield runs, newest first."""
        return pages("list_runs", RunPage, query={"pipeline": pipeline, "state": state})

    @verb
    def wait(self, run: JobLike | RunBegun, *, timeout_s: float | None = None) -> Flow[RunDetail]:
        """Wait until a run has finished. Raises AskTimeout on timeout."""

        def get(wait_s: float) -> Operation[RunDetail]:
            query = {"wait": f"{int(wait_s * 1_000)}ms"}
            return read(
                "get_run", reads_as(RunDetail), params=_id(run), query=query, takes_s=wait_s
            )

        return until(RUN_TERMINAL, get, "run", timeout_s)

    @verb
    def why(self, run: JobLike | RunBegun) -> Operation[RunStory]:
        """Return the chain of causes that led to a run, and how its steps finished."""
        return read("why_run", reads_as(RunStory), params=_id(run))

    @verb
    def cancel(self, run: JobLike | RunBegun, reason: str = "") -> Operation[RunDetail]:
        """Cancel a run. A second call also cancels its `finally` steps."""
        body = msgspec.json.encode({"reason": reason})
        return operation(
            "cancel_run", reads_as(RunDetail), params=_id(run), body=body, again="once"
        )

    @verb
    def rerun(
        self,
        run: JobLike | RunBegun,
        since: str = "failed",
        *,
        idempotency_key: str | None = None,
        no_cache: bool = False,
    ) -> Operation[RunBegun]:
        """Repeat a finished run from `failed`, `start` or a step. Raises NotFound, Conflict."""
        body, key = json_of({"from": since} | _cache_choice(no_cache)), mint_key(idempotency_key)
        return operation("rerun", reads_as(RunBegun), params=_id(run), body=body, key=key)

    @verb
    def delete(self, run: JobLike | RunBegun) -> Operation[None]:
        """Delete a finished run with its jobs, logs and artifacts. Raises NotFound, Conflict."""
        return operation("delete_run", nothing, params=_id(run), again="once", takes_s=60.0)

    @verb
    def answer(
        self, run: JobLike | RunBegun, step: str, *, approve: bool, comment: str = ""
    ) -> Operation[RunDetail]:
        """Approve or reject a gate. Raises NotFound, Conflict."""
        return operation(
            "answer_gate",
            reads_as(RunDetail),
            params=_id(run) | {"step": step},
            body=msgspec.json.encode({"approve": approve, "comment": comment}),
            again="once",
        )

    @verb
    def graph_svg(self, run: JobLike | RunBegun) -> Operation[bytes]:
        """Draw a run as an SVG image."""
        return read("draw_run", body_of, params=_id(run))


def _id(run: JobLike | RunBegun) -> dict[str, str]:
    return {"id": run.run_id if isinstance(run, RunBegun) else id_of(run)}


def _cache_choice(no_cache: bool) -> dict[str, Any]:
    """Return the field only if it is set, because older nodes reject it."""
    return {"no_cache": True} if no_cache else {}
