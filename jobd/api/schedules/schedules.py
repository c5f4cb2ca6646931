"""Handlers for /schedules: manage, pause and resume schedules."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Any, Final

import msgspec

from actors.core.attention.runs_on import runs_on
from actors.core.define.request import DefineRequest
from actors.core.records.source_text import with_source
from actors.core.schedule.define import entry_of
from actors.core.spec import job_schema
from actors.errors import InvalidSpec, Problem
from actors.model import keys
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning
from jobd.api.base.problem import places_of
from jobd.api.gateway.definitions import Expected
from jobd.api.jobs.code_check import check_code
from jobd.api.jobs.fit import fit_warnings
from jobd.api.jobs.jobs import YAML, read_spec
from jobd.api.jobs.references import definition_warnings
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.routing.route import JSON
from jobd.api.routing.submitter import saved_by, with_origin
from jobd.api.schedules.schedule_views import detail_of, view_of
from jobd.api.views.schedule_views import ScheduleDetail, SchedulePage

EXAMPLE: Final = {
    "name": "nightly",
    "type": "command",
    "shell": "echo done",
    "trigger": {"cron": "0 2 * * *", "timezone": "Europe/Berlin"},
}

ROUTES: Final = Routes()


class ScheduleQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Schedules whose names begin with `prefix`."""

    prefix: str = ""


@ROUTES.add("GET", "/schedules", "read", "List schedules", returns=SchedulePage)
async def list_schedules(call: Call[ScheduleQuery, None]) -> Reply:
    """List schedules, sorted by name."""
    page = page_of(
        call,
        keys.schedule(call.query.prefix),
        partial(view_of, call.gateway.view),
        root=keys.SCHEDULES,
    )
    return Reply(SchedulePage(*page))


@ROUTES.add("GET", "/schedules/{name}", "read", "Get a schedule", returns=ScheduleDetail, etag=True)
async def get_schedule(call: Call[ReadQuery, None]) -> Reply:
    """Return a schedule, what it is waiting for, and the results of its recent runs."""
    return _detail(call, call.path("name"))


@ROUTES.add(
    "PUT",
    "/schedules/{name}",
    "write",
    "Create or update a schedule",
    accepts=(JSON, *YAML),
    content=job_schema,
    example=EXAMPLE,
    returns=ScheduleDetail,
    etag=True,
    conditional=True,
    errors=("invalid_spec", "conflict"),
)
async def put_schedule(call: Call[ChangeQuery, bytes]) -> Reply:
    """Create or update a schedule from a job spec with a recurring trigger.

    Supports `If-Match` and `If-None-Match: *`.
    """
    found: list[SpecWarning] = []
    name, spec = call.path("name"), await read_spec(call.body, call.clock(), found)
    _check_put(name, spec)
    call.principal.check_defines()
    found += await check_code(call.gateway, spec)
    spec = with_origin(call, with_source(spec, call.body))
    request = saved_by(call, DefineRequest.of_job(spec, call.principal.token_id))
    revision = await call.gateway.definitions.put(
        request, Expected(call.if_match, call.if_none_match)
    )
    return _detail(call, name, revision, found + fit_warnings(call.gateway, spec))


@ROUTES.add(
    "DELETE",
    "/schedules/{name}",
    "write",
    "Delete a schedule",
    status=204,
    conditional=True,
    errors=("conflict",),
)
async def delete_schedule(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a schedule. Jobs that it has already started continue. Supports `If-Match`."""
    revision = await call.gateway.schedules.delete(_name(call), if_match=call.if_match)
    return Reply(revision=revision)


@ROUTES.add(
    "POST",
    "/schedules/{name}/pause",
    "write",
    "Pause a schedule",
    returns=ScheduleDetail,
    etag=True,
    conditional=True,
)
async def pause_schedule(call: Call[ChangeQuery, None]) -> Reply:
    """Pause a schedule. It starts nothing until you resume it."""
    key = keys.schedule(_name(call))
    revision = await call.gateway.pauses.set(key, paused=True, if_match=call.if_match)
    return _detail(call, call.path("name"), revision)


@ROUTES.add(
    "POST",
    "/schedules/{name}/resume",
    "write",
    "Resume a schedule",
    returns=ScheduleDetail,
    etag=True,
    conditional=True,
)
async def resume_schedule(call: Call[ChangeQuery, None]) -> Reply:
    """Resume a paused schedule. Runs that were due during the pause are skipped."""
    key = keys.schedule(_name(call))
    revision = await call.gateway.pauses.set(key, paused=False, if_match=call.if_match)
    return _detail(call, call.path("name"), revision)


def _check_put(name: str, spec: JobSpec) -> None:
    problems = []
    if spec.name != name:
        problems.append(
            Problem("$.name", 0, 0, f"the job's name must match the schedule's name, {name}")
        )
    if spec.trigger.recurrence is None:
        problems.append(Problem("$.trigger", 0, 0, "a schedule needs `cron` or `every`"))
    if problems:
        raise InvalidSpec(problems)


def _detail(
    call: Call[Any, Any],
    name: str,
    revision: int | None = None,
    found: Iterable[SpecWarning] = (),
) -> Reply:
    entry = entry_of(call.gateway.view, name)
    detail: ScheduleDetail = detail_of(call.gateway.view, name, entry, call.clock())
    missing = definition_warnings(call.gateway.view, keys.schedule(name)) if revision else []
    template = call.gateway.view.get(keys.template(name))
    warnings = places_of([*found, *missing], template.record.ignore if template else ())
    place = runs_on(call.gateway.view, keys.schedule(name))
    detail = msgspec.structs.replace(detail, warnings=warnings, runs_on=place)
    return Reply(detail, revision=revision, etag=entry.revision)


def _name(call: Call[Any, Any]) -> str:
    """The name of a schedule that there is."""
    entry_of(call.gateway.view, call.path("name"))
    return call.path("name")
