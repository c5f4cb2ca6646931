"""Handlers for /runs: read, draw, cancel and delete runs."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.core.dag.layers import layers_of
from actors.core.records.names import find_pipeline
from actors.model import keys
from actors.model.run import RUN_TERMINAL, RunState, RunSummary
from jobd.api.history.callers import own_run
from jobd.api.history.past_runs import summary_of
from jobd.api.jobs.job_deletion import DeletionQuery
from jobd.api.pipelines.graph_svg import draw
from jobd.api.pipelines.run_deletion import erase_run
from jobd.api.pipelines.run_list import RunList, page_of_runs
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import make_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery, Wait, wait_seconds
from jobd.api.routing.waiter import lending
from jobd.api.triggers.events import JobEventQuery, events_about
from jobd.api.view_builders.runs import run_detail
from jobd.api.views.event_views import EventPageView
from jobd.api.views.run_views import RunDetail, RunPage

SVG: Final = "image/svg+xml"

ROUTES: Final = Routes()


class OwnRuns(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which of a pipeline's runs."""

    state: list[RunState] = []


class RunGet(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`wait` holds the answer back until the run has ended, or the time is over."""

    wait: Wait | None = None


class StopBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The reason for cancelling a run."""

    reason: str = ""


@ROUTES.add("GET", "/runs", "read", "List runs", returns=RunPage)
async def list_runs(call: Call[RunList, None]) -> Reply:
    """List pipeline runs, by default newest first."""
    return await _list(call, call.query)


@ROUTES.add("GET", "/pipelines/{name}/runs", "read", "List a pipeline's runs", returns=RunPage)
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


@ROUTES.add("GET", "/runs/{id}", "read", "Get a run", returns=RunDetail, etag=True, subject=own_run)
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


@ROUTES.add(
    "DELETE", "/runs/{id}", "write", "Delete a finished run", status=204, errors=("conflict",)
)
async def delete_run(call: Call[DeletionQuery, None]) -> Reply:
    """Delete a finished run and its sub-runs, with their jobs, logs, artifacts and history.

    If the request is interrupted, repeat it to delete the rest.
    """
    await summary_of(call.gateway, call.path("id"))
    await erase_run(call, call.path("id"))
    return Reply()


@ROUTES.add(
    "GET",
    "/runs/{id}/graph.svg",
    "read",
    "Get a run's graph as an image",
    returns=bytes,
    produces=SVG,
    subject=own_run,
)
async def draw_run(call: Call[ReadQuery, None]) -> Reply:
    """Draw a run's graph as an SVG image, with each step colored by its state."""
    run = _detail(call, await summary_of(call.gateway, call.path("id")))
    layers = layers_of({step.name: step.needs for step in run.graph})
    return Reply(draw(run, layers).encode())


@ROUTES.add("GET", "/runs/{id}/events", "read", "List a run's events", returns=EventPageView)
async def list_run_events(call: Call[JobEventQuery, None]) -> Reply:
    """List the events of a run and its steps."""
    run_id = call.path("id")
    await summary_of(call.gateway, run_id)
    return await events_about(call, keys.run(run_id), "jobd:pipeline:triggered")


@ROUTES.add(
    "POST",
    "/runs/{id}/cancel",
    "run",
    "Cancel a run",
    returns=RunDetail,
    etag=True,
    conditional=True,
    subject=own_run,
)
async def cancel_run(call: Call[ChangeQuery, StopBody]) -> Reply:
    """Cancel a run. Its `finally` steps still run, unless you cancel it a second time."""
    run_id = call.path("id")
    if call.gateway.view.get(keys.run(run_id)) is not None:  # else it ended long ago, and stays so
        await call.gateway.pipelines.stop(
            run_id, call.body.reason, if_match=call.if_match, is_narrow=call.principal.is_narrow
        )
    run = await summary_of(call.gateway, run_id)
    return Reply(_detail(call, run), etag=run.revision)
