"""Handlers for /runs: read, draw and cancel runs, and approve or reject their gates."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.core.dag.layers import layers_of
from actors.model import keys
from actors.model.run import RUN_TERMINAL, RunState, RunSummary
from jobd.api.history.callers import own_run
from jobd.api.history.past_runs import check_present, summary_of
from jobd.api.pipelines import reruns
from jobd.api.pipelines.graph_svg import draw
from jobd.api.pipelines.run_deletion import delete_run
from jobd.api.pipelines.run_list import RunList, page_of_runs
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import make_cursor
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery, Wait, wait_seconds
from jobd.api.routing.route import Route
from jobd.api.routing.waiter import lending
from jobd.api.triggers.events import JobEventQuery, events_about
from jobd.api.view_builders.runs import find_pipeline, run_detail
from jobd.api.views.event_views import EventPageView
from jobd.api.views.run_views import RunDetail, RunPage

SVG: Final = "image/svg+xml"


class OwnRuns(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which of a pipeline's runs."""

    state: list[RunState] = []


class RunGet(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`wait` holds the answer back until the run has ended, or the time is over."""

    wait: Wait | None = None


class StopBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The reason for cancelling a run."""

    reason: str = ""


class GateBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The decision to approve or reject a gate."""

    approve: bool
    comment: str = ""


async def list_runs(call: Call[RunList, None]) -> Reply:
    """List pipeline runs, by default newest first."""
    return await _list(call, call.query)


async def list_pipeline_runs(call: Call[OwnRuns, None]) -> Reply:
    """List a pipeline's runs, newest first. This also works for a deleted pipeline."""
    query, name = call.query, call.path("name")
    wanted = RunList(state=query.state, pipeline=name, cursor=query.cursor, limit=query.limit)
    reply = await _list(call, wanted)
    if not reply.value.items:
        find_pipeline(call.gateway.view, name)
    return reply


async def _list(call: Call[RunList, None] | Call[OwnRuns, None], query: RunList) -> Reply:
    as_of = call.gateway.view.revision
    page = await page_of_runs(call.gateway, query, call.clock())
    next_cursor = make_cursor(page.place, query) if page.place is not None else None
    return Reply(RunPage(page.items, next_cursor, page.is_partial), revision=as_of)


async def get_run(call: Call[RunGet, None]) -> Reply:
    """Return a run and its steps. With `wait`, first wait for the run to finish."""
    run_id = call.path("id")
    run = await summary_of(call.gateway, run_id)
    if call.query.wait is not None and run.run.state not in RUN_TERMINAL:
        with lending(call):
            await call.gateway.pipelines.wait(run_id, wait_seconds(call.query.wait))
        run = await summary_of(call.gateway, run_id)
    return Reply(_detail(call, run), etag=run.revision)


def _detail(call: Call[Any, Any], run: RunSummary) -> RunDetail:
    return run_detail(call.gateway.view, run, is_narrow=call.principal.is_narrow)


async def draw_run(call: Call[ReadQuery, None]) -> Reply:
    """Draw a run's graph as an SVG image, with each step colored by its state."""
    run = _detail(call, await summary_of(call.gateway, call.path("id")))
    layers = layers_of({step.name: step.needs for step in run.graph})
    return Reply(draw(run, layers).encode())


async def list_run_events(call: Call[JobEventQuery, None]) -> Reply:
    """List the events of a run and its steps."""
    run_id = call.path("id")
    await summary_of(call.gateway, run_id)
    return await events_about(call, keys.run(run_id))


async def cancel_run(call: Call[ChangeQuery, StopBody]) -> Reply:
    """Cancel a run. Its `finally` steps still run, unless you cancel it a second time."""
    run_id = call.path("id")
    if call.gateway.view.get(keys.run(run_id)) is not None:  # else it ended long ago, and stays so
        await call.gateway.pipelines.stop(
            run_id, call.body.reason, if_match=call.if_match, is_narrow=call.principal.is_narrow
        )
    run = await summary_of(call.gateway, run_id)
    return Reply(_detail(call, run), etag=run.revision)


async def answer_gate(call: Call[ChangeQuery, GateBody]) -> Reply:
    """Approve or reject a gate that a run is waiting at."""
    run_id = call.path("id")
    await check_present(call.gateway, run_id)
    revision = await call.gateway.pipelines.answer(
        run_id,
        call.path("step"),
        approve=call.body.approve,
        comment=call.body.comment,
        principal=call.principal.token_id,
    )
    return Reply(_detail(call, await summary_of(call.gateway, run_id)), revision=revision)


ROUTES: Final = (
    Route("GET", "/runs", "read", list_runs, "List runs", query=RunList, returns=RunPage),
    Route(
        "GET",
        "/pipelines/{name}/runs",
        "read",
        list_pipeline_runs,
        "List a pipeline's runs",
        query=OwnRuns,
        returns=RunPage,
    ),
    Route(
        "GET",
        "/runs/{id}",
        "read",
        get_run,
        "Get a run",
        query=RunGet,
        returns=RunDetail,
        etag=True,
        subject=own_run,
    ),
    Route(
        "DELETE",
        "/runs/{id}",
        "write",
        delete_run,
        "Delete a finished run",
        status=204,
        errors=("conflict",),
    ),
    Route(
        "GET",
        "/runs/{id}/graph.svg",
        "read",
        draw_run,
        "Get a run's graph as an image",
        query=ReadQuery,
        returns=bytes,
        produces=SVG,
        subject=own_run,
    ),
    Route(
        "GET",
        "/runs/{id}/events",
        "read",
        list_run_events,
        "List a run's events",
        query=JobEventQuery,
        returns=EventPageView,
    ),
    Route(
        "POST",
        "/runs/{id}/cancel",
        "run",
        cancel_run,
        "Cancel a run",
        body=StopBody,
        returns=RunDetail,
        etag=True,
        conditional=True,
        subject=own_run,
    ),
    *reruns.ROUTES,
    Route(
        "POST",
        "/runs/{id}/gates/{step}",
        "run",
        answer_gate,
        "Approve or reject a gate",
        body=GateBody,
        example={"approve": True, "comment": "looks good"},
        returns=RunDetail,
        errors=("conflict",),
    ),
)
