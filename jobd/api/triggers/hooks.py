"""Handlers for /hooks: manage hooks, and list and repeat their deliveries."""

from __future__ import annotations

import re
from typing import Any, Final

from actors.core.attention.runs_on import runs_on
from actors.core.attention.standing import last_failure
from actors.core.define.request import DefineRequest
from actors.core.spec.hook import HookSpec, hook_schema, hook_warnings, ignored_by_hook, parse_hook
from actors.core.spec.ignored_codes import refuse_certain
from actors.core.store.view import Entry, View
from actors.core.trigger.deliveries import backlog, webhook_id
from actors.core.trigger.start import shortage
from actors.errors import Forbidden, InvalidInput, NotFound
from actors.model import keys
from actors.model.event import parse_event_id
from actors.model.hook import Delivery, HookRecord
from actors.model.spec_warning import SpecWarning, marked
from actors.model.target import Target
from jobd.api.base.problem import places_of
from jobd.api.base.reading import read_text
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.gateway.definitions import Expected
from jobd.api.jobs.jobs import YAML
from jobd.api.jobs.references import definition_warnings
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.routing.route import JSON
from jobd.api.routing.submitter import saved_by
from jobd.api.triggers.source_warnings import with_pipeline_warnings
from jobd.api.triggers.triggers import name_of, shown
from jobd.api.view_builders.health import health_view
from jobd.api.views.hook_views import (
    DeliveryPage,
    DeliveryView,
    HookDetail,
    HookPage,
    HookPut,
    HookTested,
    HookView,
    Redelivered,
)

EXAMPLE: Final = {
    "on": "jobd:job:failed",
    "webhook": {"url": "https://example.com/hooks", "secret": "pager"},
}
_ID: Final = re.compile(r"[0-9]{1,15}-[0-9]{1,5}")

ROUTES: Final = Routes()


@ROUTES.add("GET", "/hooks", "read", "List hooks", returns=HookPage)
async def list_hooks(call: Call[ListQuery, None]) -> Reply:
    """List hooks."""
    view = call.gateway.view
    page = page_of(call, keys.hook(""), lambda name, entry: HookView(**_fields(view, name, entry)))
    return Reply(HookPage(*page))


@ROUTES.add("GET", "/hooks/{name}", "read", "Get a hook", returns=HookDetail, etag=True)
async def get_hook(call: Call[ReadQuery, None]) -> Reply:
    """Return a hook and its spec."""
    view, name = call.gateway.view, name_of(call.path("name"))
    entry = _hook(view, name)
    hook = entry.record
    found = hook_warnings(hook.spec)
    found = with_pipeline_warnings(view, found, hook.target, hook.events)
    warnings = places_of(found, ignored_by_hook(hook.spec))
    detail = HookDetail(
        **_fields(view, name, entry),
        spec=hook.spec,
        warnings=warnings,
        runs_on=runs_on(view, keys.hook(name)),
    )
    return Reply(detail, etag=entry.revision)


@ROUTES.add(
    "PUT",
    "/hooks/{name}",
    "write",
    "Create or update a hook",
    accepts=(JSON, *YAML),
    content=hook_schema,
    example=EXAMPLE,
    returns=HookPut,
    etag=True,
    conditional=True,
    errors=("conflict", "invalid_spec"),
)
async def put_hook(call: Call[ChangeQuery, bytes]) -> Reply:
    """Create or update a hook from YAML or JSON.

    A new hook starts with the next event. So does a changed `on` or `filter`, and a
    disabled hook, which is enabled again. Supports `If-Match` and `If-None-Match: *`.
    """
    name = name_of(call.path("name"))
    spec = await read_hook(call)
    check_may_put_hook(call, spec)
    warnings = warnings_of_hook(call.gateway.view, spec)
    refuse_certain(marked(warnings, ignored_by_hook(spec.written)))
    request = saved_by(call, DefineRequest(name, spec, call.principal.token_id))
    revision, of_edit = await call.gateway.definitions.save(
        request, Expected(call.if_match, call.if_none_match)
    )
    warnings += of_edit + definition_warnings(call.gateway.view, keys.hook(name))
    found = places_of(warnings, ignored_by_hook(spec.written))
    stored = HookPut(name, revision, found, runs_on(call.gateway.view, request.key))
    return Reply(stored, revision=revision, etag=revision)


async def read_hook(call: Call[Any, bytes]) -> HookSpec:
    """Return the hook in a request's body. Raises InvalidSpec, TooLarge."""
    name, body, now_ms = name_of(call.path("name")), call.body, call.clock()
    return await read_text(lambda: parse_hook(body, now_ms=now_ms, name=name), len(body))


def check_may_put_hook(call: Call[Any, bytes], spec: HookSpec) -> None:
    """Raise Forbidden unless the caller has the further scopes that a hook needs."""
    if spec.sends is None or spec.sends.told_secrets:
        call.principal.check_defines()
    if spec.alert is not None and spec.alert.log_lines and not call.principal.may("read"):
        raise Forbidden(
            "this alert needs the scope read, because its messages contain log lines",
            remedy="Use a token that also has the scope read, or set `log_lines: 0`.",
        )


def warnings_of_hook(view: View, spec: HookSpec) -> list[SpecWarning]:
    """Return the warnings about a hook's spec, and about the pipeline that it starts."""
    target = Target("pipeline", spec.pipeline) if spec.pipeline else None
    return with_pipeline_warnings(view, spec.warnings, target, spec.events)


@ROUTES.add("DELETE", "/hooks/{name}", "write", "Delete a hook", status=204, conditional=True)
async def delete_hook(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a hook and its deliveries. Supports `If-Match`.

    With the scope admin, this also deletes the secret `alert-NAME` if it is the alert's only URL,
    and no other hook and no stored job spec uses it.
    """
    name, hooks = name_of(call.path("name")), call.gateway.hooks
    is_admin = call.principal.may("admin")
    return Reply(
        revision=await hooks.delete_hook(name, with_secret=is_admin, if_match=call.if_match)
    )


@ROUTES.add(
    "GET", "/hooks/{name}/deliveries", "read", "List a hook's deliveries", returns=DeliveryPage
)
async def list_deliveries(call: Call[ListQuery, None]) -> Reply:
    """List a hook's pending deliveries and its last 100 finished deliveries."""
    view, name = call.gateway.view, name_of(call.path("name"))
    _hook(view, name)
    page = page_of(
        call, keys.deliveries_of(name), lambda key, entry: _delivery(key, entry.record), root=""
    )
    return Reply(DeliveryPage(*page))


@ROUTES.add(
    "POST",
    "/hooks/{name}/test",
    "write",
    "Send a test message",
    returns=HookTested,
    status=202,
    errors=("conflict",),
)
async def send_hook_test(call: Call[ChangeQuery, None]) -> Reply:
    """Send a test message to an alert, or an event of the type `test` to a webhook.

    A test isn't retried. Its result appears among the hook's deliveries.
    """
    revision, ids = await call.gateway.hooks.send_test(name_of(call.path("name")))
    return Reply(HookTested(ids), revision=revision)


@ROUTES.add(
    "POST",
    "/hooks/{name}/deliveries/{delivery}/redeliver",
    "write",
    "Send a delivery again",
    returns=Redelivered,
    status=202,
    errors=("conflict",),
)
async def redeliver(call: Call[ChangeQuery, None]) -> Reply:
    """Send a delivery again with the same delivery id."""
    name, id_ = name_of(call.path("name")), call.path("delivery")
    if not _ID.fullmatch(id_):
        raise InvalidInput(f"{id_!r} is not a delivery id such as 42-0")
    revision = await call.gateway.hooks.redeliver(name, *parse_event_id(id_))
    return Reply(Redelivered(id_), revision=revision)


def _hook(view: View, name: str) -> Entry[HookRecord]:
    entry = view.get(keys.hook(name))
    if entry is None:
        raise NotFound(f"there is no hook {name}", remedy="`jobctl hook list` lists the hooks.")
    return entry


def _format_of(hook: HookRecord) -> str | None:
    if hook.sends is not None:
        return hook.sends.format
    return "alert" if hook.alert else None


def _fields(view: View, name: str, entry: Entry[HookRecord]) -> dict[str, Any]:
    record = entry.record
    deliveries = [each.record for _, each in view.scan(keys.deliveries_of(name))]
    pending = sum(delivery.state == "pending" for delivery in deliveries)
    failed = last_failure(record, deliveries)
    url = record.sends.url if record.sends is not None else ""
    if (target := record.target) is None:
        starts, waits = None, backlog(view, name)
    else:
        starts, waits = f"{target.kind}/{target.name}", shortage(view, target)
    failure = failed.detail if failed else None
    return {
        "name": name,
        "event": shown(record.events),
        "url": url or None,
        "format": _format_of(record),
        "starts": starts,
        "disabled": record.disabled or None,
        "pending": pending,
        "failure": failure,
        "waits": waits or None,
        "health": health_view(view, keys.hook(name)),
        "fires": record.fires,
        "refused": record.refused,
        "last": record.last or None,
        "last_at": stamp_or_none(record.last_ms),
        "created_at": stamp(record.created_ms),
        "updated_at": stamp(record.updated_ms),
        "revision": entry.revision,
    }


def _delivery(key: str, delivery: Delivery) -> DeliveryView:
    return DeliveryView(
        id=delivery.event.id,
        webhook_id=webhook_id(key),
        event_type=delivery.event.type,
        state=delivery.state,
        attempts=delivery.attempts,
        status=delivery.status or None,
        detail=delivery.detail,
        took_ms=delivery.took_ms if delivery.attempts else None,
        created_at=stamp(delivery.created_ms),
        due_at=stamp_or_none(delivery.due_ms) if delivery.state == "pending" else None,
        last_at=stamp_or_none(delivery.last_ms),
    )
