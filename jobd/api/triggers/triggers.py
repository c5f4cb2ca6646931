"""Handlers for /triggers: manage the named triggers for events, webhooks, records and servers."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

import msgspec

from actors.core.attention.runs_on import runs_on
from actors.core.consumer.consumer import consumers_of
from actors.core.consumer.definition import waits_for
from actors.core.dag.definition import current_plan
from actors.core.define.request import DefineRequest
from actors.core.records.source_text import with_source
from actors.core.registration import is_finished, registered_by
from actors.core.server.status import find_server
from actors.core.spec.ignored_codes import ignored_codes, refuse_certain
from actors.core.spec.trigger_document import TriggerSpec, parse_trigger_or_job, trigger_schema
from actors.core.store.view import Entry, View
from actors.core.text.valid_names import valid_name
from actors.core.trigger.definition import find_trigger
from actors.core.trigger.start import shortage
from actors.model import keys
from actors.model.event import event_id
from actors.model.spec import Trigger
from actors.model.spec_warning import marked
from actors.model.trigger import EventSource, StreamSource, TriggerRecord
from jobd.api.base.problem import places_of
from jobd.api.base.reading import read_text
from jobd.api.base.stamp import stamp, stamp_or_none
from jobd.api.gateway.definitions import Expected
from jobd.api.jobs.consumer_warnings import check_trigger_start, consumer_warnings
from jobd.api.jobs.jobs import YAML
from jobd.api.jobs.references import definition_warnings
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import page_of
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.routing.route import JSON
from jobd.api.routing.submitter import saved_by, with_origin
from jobd.api.triggers.servers import server_view
from jobd.api.triggers.source_warnings import source_warnings, with_pipeline_warnings
from jobd.api.view_builders.health import health_view
from jobd.api.view_builders.jobs import normal_form
from jobd.api.views.trigger_views import (
    SourceView,
    StreamView,
    TriggerDetail,
    TriggerPage,
    TriggerPut,
    TriggerView,
    WebhookView,
)

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway


EXAMPLE: Final = {
    "webhook": {"path": "github", "auth": {"scheme": "github", "secret": "github-webhook"}},
    "emit": "github:${headers.x-github-event}",
}

ROUTES: Final = Routes()


@ROUTES.add("GET", "/triggers", "read", "List triggers", returns=TriggerPage)
async def list_triggers(call: Call[ListQuery, None]) -> Reply:
    """List triggers."""
    page = page_of(call, keys.trigger(""), partial(trigger_view, call.gateway))
    return Reply(TriggerPage(*page))


@ROUTES.add("GET", "/triggers/{name}", "read", "Get a trigger", returns=TriggerDetail, etag=True)
async def get_trigger(call: Call[ReadQuery, None]) -> Reply:
    """Return a trigger."""
    view, name = call.gateway.view, name_of(call.path("name"))
    entry = find_trigger(view, name)
    found = source_warnings(entry.record.events or entry.record.webhook)
    found = with_pipeline_warnings(view, found, entry.record.target, entry.record.events)
    spec, plan = trigger_spec(view, entry.record), current_plan(view, name)
    ignore = plan.spec.ignore if plan and spec is None else ignored_codes(spec)
    detail = TriggerDetail(
        **_fields(call.gateway, name, entry),
        spec=spec,
        registered_by=registered_by(view, name),
        finished=is_finished(view, name, call.clock()),
        warnings=places_of(found, ignore),
    )
    return Reply(detail, etag=entry.revision)


@ROUTES.add(
    "PUT",
    "/triggers/{name}",
    "write",
    "Create or update a trigger",
    accepts=(JSON, *YAML),
    content=trigger_schema,
    example=EXAMPLE,
    returns=TriggerPut,
    etag=True,
    conditional=True,
    errors=("conflict", "invalid_spec"),
)
async def put_trigger(call: Call[ChangeQuery, bytes]) -> Reply:
    """Create or update a trigger.

    The body is a trigger that turns webhooks into events or starts a pipeline, or a job spec with
    a `trigger` that isn't a time or a schedule.
    Supports `If-Match` and `If-None-Match: *`.
    """
    name = name_of(call.path("name"))
    spec = await read_trigger(call)
    if spec.target is not None:
        call.principal.check_defines()
    request = saved_by(call, DefineRequest(name, spec, call.principal.token_id))
    await check_trigger_start(call.gateway, spec)
    warnings = await consumer_warnings(call.gateway, name, spec.stream)
    warnings += with_pipeline_warnings(call.gateway.view, spec.warnings, spec.target, spec.events)
    refuse_certain(marked(warnings, spec.ignore))
    revision, of_edit = await call.gateway.definitions.save(
        request, Expected(call.if_match, call.if_none_match)
    )
    warnings += of_edit + definition_warnings(call.gateway.view, keys.trigger(name))
    place = runs_on(call.gateway.view, request.key)
    stored = TriggerPut(name, revision, places_of(warnings, spec.ignore), place)
    return Reply(stored, revision=revision, etag=revision)


async def read_trigger(call: Call[Any, bytes]) -> TriggerSpec:
    """Return the trigger in a request's body. Raises InvalidSpec, TooLarge."""
    name = name_of(call.path("name"))
    now_ms = call.clock()
    spec = await read_text(lambda: parse_trigger_or_job(call.body, name, now_ms), len(call.body))
    if spec.template is not None:
        template = with_source(spec.template, call.body)
        spec = spec._replace(template=with_origin(call, template))
    return spec


@ROUTES.add("DELETE", "/triggers/{name}", "write", "Delete a trigger", status=204, conditional=True)
async def delete_trigger(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a trigger and the job template that belongs to it. Supports `If-Match`."""
    name = name_of(call.path("name"))
    return Reply(revision=await call.gateway.hooks.delete_trigger(name, if_match=call.if_match))


@ROUTES.add(
    "POST", "/triggers/{name}/pause", "write", "Pause a trigger", status=204, errors=("conflict",)
)
async def pause_trigger(call: Call[ChangeQuery, None]) -> Reply:
    """Stop a trigger from starting new jobs. Running jobs continue.

    Events are skipped and counted, a webhook responds with 503, and a stream's records wait. A
    server rejects new requests, and its job stops once it isn't busy. A manual job can't be run.
    """
    name = name_of(call.path("name"))
    return Reply(revision=await call.gateway.pauses.set(keys.trigger(name), paused=True))


@ROUTES.add(
    "POST", "/triggers/{name}/resume", "write", "Resume a trigger", status=204, errors=("conflict",)
)
async def resume_trigger(call: Call[ChangeQuery, None]) -> Reply:
    """Resume a trigger, with any partitions of its stream that a failed record has paused."""
    name = name_of(call.path("name"))
    return Reply(revision=await call.gateway.pauses.set(keys.trigger(name), paused=False))


def name_of(name: str) -> str:
    """Return a name of the path. Raises InvalidInput."""
    return valid_name(name, "definition")


def shown(source: EventSource) -> SourceView:
    """Return how a source of events looks outside."""
    return SourceView(list(source.types), dict(source.where))


def trigger_view(gateway: Gateway, name: str, entry: Entry[TriggerRecord]) -> TriggerView:
    """Return a trigger as it is listed."""
    return TriggerView(**_fields(gateway, name, entry))


def _fields(gateway: Gateway, name: str, entry: Entry[TriggerRecord]) -> dict[str, Any]:
    record: TriggerRecord = gateway.webhooks.counts.added_to(name, entry)
    webhook, target = record.webhook, record.target
    fields: dict[str, Any] = {
        "name": name,
        "kind": "webhook",
        "event": None,
        "webhook": None,
        "starts": f"{target.kind}/{target.name}" if target is not None else None,
        "emits": record.emits or None,
        "health": health_view(gateway.view, keys.trigger(name)),
        "paused": record.paused,
        "skipped": record.skipped,
        "fires": record.fires,
        "refused": record.refused,
        "refusal": record.refusal or None,
        "refused_at": stamp_or_none(record.refused_ms),
        "last": record.last or None,
        "last_at": stamp_or_none(record.last_ms),
        "after": None,
        "created_at": stamp(record.created_ms),
        "updated_at": stamp(record.updated_ms),
        "revision": entry.revision,
    }
    if webhook is not None:
        fields["webhook"] = WebhookView(
            path=webhook.path,
            scheme=webhook.scheme,
            secrets=list(webhook.secrets),
            wait_ms=webhook.wait_ms,
            filter=dict(webhook.where),
        )
    if record.events is not None:
        after = event_id(record.after[0], 0)
        fields |= {"kind": "event", "event": shown(record.events), "after": after}
        if target is not None:
            fields["waits"] = shortage(gateway.view, target) or None
    if record.is_manual:
        fields |= {"kind": "event", "event": SourceView(["manual"], {}), "manual": True}
    if record.stream is not None:
        fields |= _stream_fields(gateway.view, record.stream, paused=record.paused)
    if record.serve and (server := find_server(gateway.view, name)) is not None:
        event = SourceView([f"server/{name}"], {})
        fields |= {"kind": "event", "event": event, "serve": server_view(gateway.view, server)}
    return fields


def _stream_fields(view: View, source: StreamSource, *, paused: bool) -> dict[str, Any]:
    """Return what differs for a stream trigger, whose counts are in its cursors."""
    consumers = list(consumers_of(view, source))
    fired_ms = [each.cursor.updated_ms for each in consumers if each.cursor.fires]
    stream = StreamView(
        topic=source.topic,
        group=source.group,
        batch_size=source.batch_size,
        batch_timeout_ms=source.batch_timeout_ms,
        concurrency=source.concurrency,
        on_failure=source.on_failure,
        dead_letters=source.dead_letters,
        paused=paused,
        paused_partitions={
            f"{each.topic_name}/{each.partition}": each.cursor.paused
            for each in consumers
            if each.cursor.paused
        },
        waits=waits_for(view, source) or None,
    )
    return {
        "kind": "event",
        "event": SourceView([keys.topic(source.topic)], {}),
        "stream": stream,
        "fires": sum([each.cursor.fires for each in consumers]),
        "last_at": stamp(max(fired_ms)) if fired_ms else None,
    }


def trigger_spec(view: View, record: TriggerRecord) -> dict[str, Any] | None:
    """Return a trigger's normalized spec, or None if it is part of a pipeline."""
    if record.target is not None and record.target.kind == "job":
        template = view.get(keys.template(record.target.name))
        if template is None:
            return None
        return normal_form(msgspec.structs.replace(template.record, trigger=Trigger.of(record)))
    return record.spec if record.spec.keys() & {"event", "webhook"} else None
