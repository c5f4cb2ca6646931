"""Handlers that start a saved job, or the work of a schedule or a trigger, now."""

from __future__ import annotations

from functools import partial
from typing import Any, Final, NamedTuple

from msgspec.structs import replace

from actors.core.schedule import fire_now
from actors.core.schedule.define import entry_of
from actors.core.security.confinement import needs_host
from actors.core.trigger import by_hand
from actors.core.trigger.definition import find_trigger
from actors.errors import Forbidden
from actors.model import keys
from actors.model.spec import JobSpec
from actors.model.target import Target
from jobd.api.gateway import Written
from jobd.api.gateway.schedules import check_input
from jobd.api.gateway.starts import Fire
from jobd.api.jobs.overrides import FireBody
from jobd.api.routing.call import Call, Reply, once
from jobd.api.routing.declaration import Routes
from jobd.api.routing.grants import named
from jobd.api.routing.query import ChangeQuery
from jobd.api.routing.submitter import submitter_of
from jobd.api.triggers.triggers import name_of
from jobd.api.view_builders.used_values import used_values
from jobd.api.views.schedule_views import Fired

_Starting = Call[ChangeQuery, FireBody]

ROUTES: Final = Routes()


@ROUTES.add(
    "POST",
    "/schedules/{name}/fire",
    "run",
    "Run a schedule's job now",
    returns=Fired,
    status=202,
    repeatable=True,
    errors=("conflict", "invalid_spec"),
)
async def fire_schedule(call: Call[ChangeQuery, FireBody]) -> Reply:
    """Run a schedule's job now, regardless of its scheduled times.

    Unless its `overlap` is `allow`, this is refused while a scheduled job is unfinished.
    """
    target = entry_of(call.gateway.view, call.path("name")).record.target
    written, new_id = await _start(call, fire_now, target, "fire")
    return _reply(call, written, new_id)


@ROUTES.add(
    "POST",
    "/triggers/{name}/fire",
    "run",
    "Run a saved job or a trigger's job now",
    returns=Fired,
    status=202,
    repeatable=True,
    errors=("conflict", "invalid_spec"),
    subject=named("job"),
)
async def fire_trigger(call: Call[ChangeQuery, FireBody]) -> Reply:
    """Start a saved job, or the job or pipeline of another trigger, now and with your token.

    A narrow token with the grant `job/NAME` can start that saved job with an `input`. The job then
    acts as the token that saved it.
    """
    view, name = call.gateway.view, name_of(call.path("name"))
    fire: Fire
    if call.principal.is_narrow:
        _check_only_input(call.body)
        record = by_hand.find_saved_job(view, name)
        fire = partial(by_hand.fire_for_narrow_token, own_input=call.body.input)
    else:
        record, fire = find_trigger(view, name).record, by_hand.fire_trigger
    written, new_id = await _start(call, fire, record.target, "fire trigger")
    if record.is_manual and not written.replayed:  # other triggers count their events
        call.gateway.webhooks.counts.fire(name, new_id)
    return _reply(call, written, new_id)


def _check_only_input(body: FireBody) -> None:
    if body.changes_spec:
        raise Forbidden(
            "a narrow token can't change a saved job's arguments, variables, tasks, files or pool",
            remedy="Pass the values in `input`, or use a token with the scope run.",
        )


async def _start(
    call: _Starting, fire: Fire, target: Target | None, operation: str
) -> tuple[Written, str]:
    call.body.check_target(target)
    check_input(call.body.input)
    name = call.path("name")
    cause = None if call.principal.is_narrow else await submitter_of(call)
    request = call.request_key(f"{operation} {name}")
    changes = call.body
    if changes.pool and target and (saved := call.gateway.view.get(keys.template(target.name))):
        call.gateway.check_pool(changes.override(saved.record))
    if target is not None and target.kind == "pipeline":
        changes = replace(changes, input=call.as_written("input", None))
    asked = _WithoutHost(changes) if call.principal.is_confined else changes
    return await call.gateway.starts.start(fire, name, target, asked, request=request, cause=cause)


class _WithoutHost(NamedTuple):
    """Changes that are checked against the very template that they would change."""

    body: FireBody

    def input_for(self, template: JobSpec | None) -> Any:
        return self.body.input_for(template)

    def override(self, template: JobSpec) -> JobSpec:
        if self.body.changes_spec and not template.confined:
            raise needs_host(
                f"{template.name} isn't confined, so changing anything but its input",
                "pass the values in the input",
            )
        return self.body.override(template)


def _reply(call: _Starting, written: Written, new_id: str) -> Reply:
    date, inputs = used_values(call.gateway.view, new_id)
    if not call.principal.may("read"):  # the saved input is a part of the spec
        inputs = ""
    return once(written, Fired(new_id, written.key, date, inputs))
