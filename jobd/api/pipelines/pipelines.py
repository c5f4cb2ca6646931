"""Handlers for /pipelines: create, update, validate, trigger, read and delete pipelines."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from typing import Any, Final

import msgspec

from actors.core import dag
from actors.core.alert.announce import destinations
from actors.core.attention.runs_on import runs_on
from actors.core.dag import narrow
from actors.core.dag.definition import current_plan
from actors.core.dag.limit import sharing_warning
from actors.core.dag.risky_templates import risky_templates
from actors.core.define.request import DefineRequest
from actors.core.health.references import references_of_filter, references_of_steps
from actors.core.job.origin.run_date import date_of
from actors.core.pipeline_spec import ReadPipeline, parse_pipeline, pipeline_schema, written_form
from actors.core.pipeline_spec.ignoring import marked_in_pipeline
from actors.core.records.names import check_known, find_pipeline
from actors.core.spec.job import readable_part
from actors.core.spec.problems import TooManyProblemsError, format_path
from actors.core.store.view import View
from actors.errors import InvalidInput, InvalidSpec, NotFound, Problem
from actors.model import keys
from actors.model.cause import retried
from actors.model.pipeline import PipelineSpec
from actors.model.run import Run
from actors.model.spec_warning import SpecWarning, marked
from actors.model.token import granted
from jobd.api.base.catch_up import catch_up_of_request
from jobd.api.base.problem import places_of
from jobd.api.base.reading import read_text
from jobd.api.gateway.definitions import Expected
from jobd.api.history.past_runs import summary_of
from jobd.api.jobs.fit import NO_ALERTS
from jobd.api.jobs.jobs import YAML
from jobd.api.jobs.references import reference_warnings
from jobd.api.routing.call import Call, Reply, once
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.grants import forbidden, named
from jobd.api.routing.private_variables import may_compare
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.routing.route import JSON
from jobd.api.routing.submitter import origin_in, permitted, saved_by, submitter_of
from jobd.api.view_builders.fires import cron_preview
from jobd.api.view_builders.runs import pipeline_detail, pipeline_view
from jobd.api.view_builders.used_values import used_values
from jobd.api.views.run_views import (
    GraphStep,
    PipelineDetail,
    PipelinePage,
    PipelinePut,
    PipelineRead,
    RunBegun,
)

EXAMPLE: Final = {
    "name": "nightly",
    "jobs": {
        "fetch": {"type": "command", "shell": "echo '{\"rows\": 3}' > $JOBD_OUTPUT"},
        "report": {
            "type": "command",
            "cmd": "cat",
            "stdin": "input",
            "input_from": {"job": "fetch"},
        },
    },
}

ROUTES: Final = Routes()


class TriggerBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The inputs for a run. Any that you omit get the pipeline's defaults.

    With `no_cache`, steps run even if their results are cached, and replace those results.
    With `repeats`, the run counts as a retry of the run with that id, and has its date.
    """

    inputs: dict[str, Any] = {}
    no_cache: bool = False
    repeats: str = ""


@ROUTES.add(
    "PUT",
    "/pipelines/{name}",
    "write",
    "Create or update a pipeline",
    accepts=(JSON, *YAML),
    content=pipeline_schema,
    example=EXAMPLE,
    returns=PipelinePut,
    etag=True,
    conditional=True,
    errors=("invalid_spec",),
)
async def put_pipeline(call: Call[ChangeQuery, bytes]) -> Reply:
    """Create or update a pipeline. Active runs keep the definition that they started with.

    Every error in the spec is reported with its location. Anything that can't be verified in
    advance is reported as a warning.
    """
    request, read = await pipeline_request(call)
    call.principal.check_defines()
    revision, of_edit = await call.gateway.definitions.save(
        saved_by(call, request), Expected(call.if_match, call.if_none_match)
    )
    view = call.gateway.view
    warnings = await pipeline_warnings(view, read)
    warnings += marked(of_edit, read.spec.ignore)
    body = PipelinePut(
        name=request.name,
        revision=revision,
        steps=len(read.spec.steps),
        warnings=places_of(warnings),
        runs_on=runs_on(view, request.key),
    )
    return Reply(body, revision=revision, etag=revision)


async def pipeline_request(call: Call[Any, bytes]) -> tuple[DefineRequest, ReadPipeline]:
    """Return the request to store the pipeline in a call's body, and that pipeline."""
    read, name = await _read(call), call.path("name")
    if read.spec.name != name:
        raise InvalidInput(
            f"the pipeline is named {read.spec.name!r} in the spec, but {name!r} in the path"
        )
    if read.secrets or read.children or read.source or read.webhooks:
        await catch_up_of_request().by(call.gateway.barrier)  # names, and where its trigger begins
    _check_names(call.gateway.view, read)
    await _check_steps(call, read.spec)
    principal = call.principal.token_id
    request = DefineRequest(name, read, principal, text=call.body, origin=origin_in(call))
    return request, read


@ROUTES.add(
    "POST",
    "/pipelines/validate",
    "read",
    "Validate a pipeline without storing it",
    accepts=(JSON, *YAML),
    content=pipeline_schema,
    example=EXAMPLE,
    returns=PipelineRead,
    errors=("invalid_spec",),
)
async def validate_pipeline(call: Call[ReadQuery, bytes]) -> Reply:
    """Check a pipeline's spec, and report whether storing it would change anything."""
    read = await _read(call)
    graph = await read_text(lambda: dag.graph_of(read.spec), len(call.body))
    await _check_steps(call, read.spec)
    view, spec = call.gateway.view, written_form(read.spec)
    _check_names(view, read)
    stored = current_plan(view, read.spec.name) if may_compare(call.principal, spec) else None
    return Reply(
        PipelineRead(
            spec=spec,
            steps=len(read.spec.steps),
            warnings=places_of(await pipeline_warnings(view, read)),
            differs=stored is None or spec != written_form(stored.written),
            graph=[
                GraphStep(name, node.kind, sorted(node.waits_for), node.spec.is_final)
                for name, node in graph.nodes.items()
            ],
            cron=await cron_preview(read.recurrence, read.spec.name, call.clock()),
        )
    )


@ROUTES.add("GET", "/pipelines", "read", "List pipelines", returns=PipelinePage)
async def list_pipelines(call: Call[ListQuery, None]) -> Reply:
    """List pipelines, sorted by name."""
    page = page_of(call, keys.pipeline(""), partial(pipeline_view, call.gateway.view))
    return Reply(PipelinePage(*page))


@ROUTES.add(
    "GET",
    "/pipelines/{name}",
    "read",
    "Get a pipeline",
    returns=PipelineDetail,
    etag=True,
    subject=named("pipeline"),
)
async def get_pipeline(call: Call[ReadQuery, None]) -> Reply:
    """Return a pipeline and its spec. A narrow token gets only the spec's `name` and `inputs`."""
    view, name = call.gateway.view, call.path("name")
    if call.principal.is_narrow and view.get(keys.pipeline(name)) is None:
        raise NotFound(f"there is no pipeline {name!r}")  # without the names of other pipelines
    entry = find_pipeline(view, name)
    detail = pipeline_detail(view, name, entry)
    if call.principal.is_narrow:
        spec = {key: detail.spec[key] for key in ("name", "inputs") if key in detail.spec}
        detail = msgspec.structs.replace(detail, spec=spec, warnings=[], updated_by="")
    return Reply(detail, etag=entry.revision)


@ROUTES.add(
    "DELETE", "/pipelines/{name}", "write", "Delete a pipeline", status=204, conditional=True
)
async def delete_pipeline(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a pipeline. Its active runs continue. Supports `If-Match`."""
    name = call.path("name")
    return Reply(revision=await call.gateway.pipelines.delete(name, if_match=call.if_match))


@ROUTES.add(
    "POST",
    "/pipelines/{name}/trigger",
    "run",
    "Start a run of a pipeline",
    returns=RunBegun,
    status=202,
    repeatable=True,
    headers=("Location",),
    subject=named("pipeline"),
)
async def trigger_pipeline(call: Call[ChangeQuery, TriggerBody]) -> Reply:
    """Start a run of a pipeline. The response is 202 once the run is stored durably."""
    name = call.path("name")
    cause, date = await submitter_of(call), ""
    if call.body.repeats:
        old = await _repeated_run(call)
        cause = cause or retried(call.body.repeats, old.cause)
        date = date_of(call.gateway.view, old)
    written, run_id = await call.gateway.pipelines.trigger(
        name,
        call.as_written("inputs", {}),
        principal=call.principal.token_id,
        request=call.request_key(f"trigger {name}"),
        cause=cause,
        date=date,
        is_narrow=call.principal.is_narrow,
        no_cache=call.body.no_cache,
    )
    location = {"Location": f"/api/v1/runs/{run_id}"}
    date, inputs = used_values(call.gateway.view, run_id)
    if not (call.principal.may("read") or call.principal.is_narrow):  # it can't read the run
        inputs = ""
    begun = RunBegun(run_id, written.key, date=date, inputs_summary=inputs)
    return once(written, begun, headers=location)


async def _repeated_run(call: Call[ChangeQuery, TriggerBody]) -> Run:
    """Return the run that `repeats` names. Raises Forbidden, NotFound, InvalidInput."""
    if call.principal.is_narrow:
        raise forbidden(call.gateway.view, call.principal, "the scope run")
    old = (await summary_of(call.gateway, call.body.repeats)).run
    if old.pipeline != call.path("name"):
        raise InvalidInput(
            f"run {call.body.repeats} belongs to another pipeline", remedy="Leave out `repeats`."
        )
    return old


async def _read(call: Call[Any, bytes]) -> ReadPipeline:
    body, now_ms = call.body, call.clock()
    return await read_text(lambda: parse_pipeline(body, now_ms=now_ms), len(body))


def _check_names(view: View, read: ReadPipeline) -> None:
    """Refuse a secret that there is not, and a pipeline that would run within itself."""
    check_known(view, "secret", [(secret.name, secret[:3]) for secret in read.secrets])
    way = dag.way_back(view, read.spec.name, [child.name for child in read.children])
    if way:
        child = next(child for child in read.children if child.name == way[1])
        message = f"the pipelines form a cycle: {' → '.join(way)}"
        raise InvalidSpec([Problem(child.path, child.line, child.column, message)])


async def _check_steps(call: Call[Any, bytes], spec: PipelineSpec) -> None:
    """Refuse a step that its pool or its sender can't run, as far as that is known before a run."""
    is_confined = call.principal.is_confined and call.principal.may("run")
    for step in spec.steps:
        if "type" in step.job and (is_confined or "placement" in step.job):
            with suppress(TooManyProblemsError):  # nearly everything is a template
                job = readable_part(step.job)
                call.gateway.check_pool(job, f"$.jobs.{step.name}")
                if is_confined:
                    permitted(call, job)
            await asyncio.sleep(0)


async def pipeline_warnings(view: View, read: ReadPipeline) -> list[SpecWarning]:
    """Return warnings about anything that can't be verified, and about missing objects."""
    events = read.source.events if read.source else None
    named = *references_of_steps(read.spec), *references_of_filter(events)
    lines = {child.path: (child.line, child.column) for child in read.children}
    added = _unheard(view, read.spec)
    for warning in reference_warnings(view, named):
        line, column = lines.get(warning.path, (0, 0))
        added.append(warning._replace(line=line, column=column))
    added += [*_risks(view, read), *await _unshared_key(view, read.spec)]
    return [*read.warnings, *marked_in_pipeline(read.spec, added)]


def _unheard(view: View, spec: PipelineSpec) -> list[SpecWarning]:
    """Return a warning about the first `notify` of the pipeline or a gate, if nobody listens."""
    gates = [step for step in spec.steps if step.needs_approval and step.job.get("notify")]
    if not (spec.notify or gates) or destinations(view):
        return []
    owner = () if spec.notify else gates[0].path
    return [SpecWarning(format_path((*owner, "notify")), NO_ALERTS)]


async def _unshared_key(view: View, spec: PipelineSpec) -> list[SpecWarning]:
    """Return a warning about the first pipeline with which a concurrency key only looks shared."""
    has_key = spec.concurrency is not None and spec.concurrency.key
    for _, entry in list(view.scan(keys.PIPELINES)) if has_key else ():
        other = dag.plan_of(view, entry.record.definition)
        if other is not None and (notice := sharing_warning(spec, other.spec)):
            return [SpecWarning("$.concurrency.key", notice)]
        await asyncio.sleep(0)  # decoding all definitions at once would block the node
    return []


def _risks(view: View, read: ReadPipeline) -> list[SpecWarning]:
    """Return warnings about risky templates, if a narrow token can start the pipeline."""
    grants = [grant for _, entry in view.scan(keys.token("")) for grant in entry.record.only]
    for _, provider in view.scan(keys.PROVIDERS):
        grants += [grant for rule in provider.record.rules for grant in rule.only]
    if read.spec.name not in narrow.reached_from(view, granted(grants, "pipeline")):
        return []
    risks = list(risky_templates(read.spec))
    for child in filter(None, narrow.reached_from(view, narrow.children_of(read.spec)).values()):
        risks += [warning._replace(path="$") for warning in risky_templates(child)]
    return risks
