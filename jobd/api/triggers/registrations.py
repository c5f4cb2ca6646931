"""Handlers for /registrations, which `jobd.register` and `jobd.deregister` call."""

from __future__ import annotations

from contextlib import suppress
from itertools import islice
from typing import Final

import msgspec

from actors.core.attention.runs_on import runs_on
from actors.core.registration import is_finished, registered_by, twins_of
from actors.core.spec.registration import parse_registration, registration_schema
from actors.errors import NotFound, Unavailable
from actors.model import keys
from actors.model.notice import Notice
from actors.model.unpinned import RunsOn
from jobd.api.base.reading import read_text
from jobd.api.history.past_jobs import view_of
from jobd.api.jobs.consumer_warnings import check_start, consumer_warnings
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery
from jobd.api.triggers.source_warnings import source_warnings
from jobd.api.triggers.triggers import name_of
from jobd.api.view_builders.jobs import find_job
from jobd.api.views.notice_views import NoticeView, messages_of

_TWINS: Final = 5  # each may need a lookup in the history

ROUTES: Final = Routes()


class Registered(msgspec.Struct, frozen=True):
    """A registration that was stored. `finished` is true if it has reached its limit."""

    name: str
    finished: bool
    warnings: tuple[str, ...] = ()
    notices: tuple[NoticeView, ...] = ()
    runs_on: RunsOn | None = None


@ROUTES.add(
    "PUT",
    "/registrations/{name}",
    "write",
    "Register a JavaScript function",
    content=registration_schema,
    example={"job": "01kb7x3m9q5t2v8w4y6z0a1c2d", "function": "onTick", "cron": "0 * * * *"},
    returns=Registered,
    errors=("conflict", "invalid_spec", "not_found"),
)
async def put_registration(call: Call[ChangeQuery, bytes]) -> Reply:
    """Register a function in a job's module to run on a schedule, for events or for records.

    The registration is listed as a schedule or a trigger with the same name. Repeating an identical
    registration changes nothing.
    """
    name = name_of(call.path("name"))
    spec = await read_text(lambda: parse_registration(call.body, name), len(call.body))
    call.principal.check_defines()
    if spec.stream is not None and spec.lacks_start:
        job = call.gateway.view.get(keys.spec(spec.job))
        await check_start(call.gateway, spec.stream, job.record.ignore if job else (), "$.stream")
    is_new = registered_by(call.gateway.view, name) is None
    warnings = await consumer_warnings(call.gateway, name, spec.stream)
    revision, of_edit = await call.gateway.registrations.put(
        name, spec, principal=call.principal.token_id, is_confined=call.principal.is_confined
    )
    finished = is_finished(call.gateway.view, name, call.clock())
    warnings += of_edit + source_warnings(spec.events)
    notices = [warning.notice for warning in warnings]
    notices += await _former_names(call, name, spec.job) if is_new else []
    key = keys.schedule(name) if spec.cron else keys.trigger(name)
    template = call.gateway.view.get(keys.template(name))
    ignore = template.record.ignore if template else ()
    views = tuple(NoticeView(*notice, ignored=notice.code in ignore) for notice in notices)
    messages = tuple(messages_of(views))
    registered = Registered(name, finished, messages, views, runs_on(call.gateway.view, key))
    return Reply(registered, revision=revision)


async def _former_names(call: Call[ChangeQuery, bytes], name: str, job_id: str) -> list[Notice]:
    """Name the equal registrations that earlier jobs of this script have made."""

    async def script_of(job: str) -> str:
        with suppress(NotFound, Unavailable):
            return find_job(await view_of(call.gateway, job), job).record.name
        return job

    notices = []
    for old, job in islice(twins_of(call.gateway.view, name, call.clock()).items(), _TWINS):
        if await script_of(job) == await script_of(job_id):
            text = f"the earlier registration {old} makes the same calls, so each is made twice"
            remedy = "if you have renamed that registration, delete it"
            notices.append(Notice("doubtful_registration", text, remedy))
    return notices


@ROUTES.add(
    "DELETE",
    "/registrations/{name}",
    "write",
    "Delete a registration",
    status=204,
    errors=("conflict",),
)
async def delete_registration(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a registration. This never deletes a schedule or trigger created in another way."""
    return Reply(revision=await call.gateway.registrations.delete(name_of(call.path("name"))))
