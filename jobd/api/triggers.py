"""Handlers of /triggers: what waits for events, webhooks and records, by name."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, Literal

import msgspec

from actors.core.consumer.consumer import consumers_of
from actors.core.consumer.definition import waits_for
from actors.core.registration import is_finished, registered_by
from actors.core.spec.trigger_document import parse_trigger, trigger_schema
from actors.core.view import Entry, View
from actors.errors import InvalidInput, NotFound
from actors.model import keys
from actors.model.event import event_id
from actors.model.ids import NAME_RE
from actors.model.spec import Trigger
from actors.model.trigger import EventSource, StreamSource, TriggerRecord
from jobd.api.call import Call, Reply
from jobd.api.cursor import page_of
from jobd.api.job_views import normal_form
from jobd.api.jobs import YAML
from jobd.api.query import ChangeQuery, ListQuery, ReadQuery
from jobd.api.reading import read_text
from jobd.api.route import JSON, Route
from jobd.api.stamp import Stamp, stamp, stamp_or_none

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

__all__ = [
    "ROUTES",
    "SourceView",
    "TriggerDetail",
    "TriggerPage",
    "TriggerPut",
    "TriggerView",
    "name_of",
    "shown",
]

EXAMPLE: Final = {
    "webhook": {"path": "github", "auth": {"scheme": "github", "secret": "github-webhook"}},
    "emit": "github:${headers.x-github-event}",
}


class SourceView(msgspec.Struct, frozen=True):
    """Which events: types (globs, any of which may match), and what is where in their data."""

    types: list[str]
    filter: dict[str, Any]


class WebhookView(msgspec.Struct, frozen=True, kw_only=True):
    """What is taken at POST /webhooks/{path}; secrets by their names."""

    path: str
    scheme: str
    secrets: list[str]
    wait_ms: int
    filter: dict[str, Any]


class StreamView(msgspec.Struct, frozen=True, kw_only=True):
    """Which records, in what batches. `waits` says why it reads none: its topic is missing, say.

    `paused_partitions` has the reasons by `<topic>/<partition>`.
    """

    topic: str
    group: str
    batch_size: int
    batch_timeout_ms: int
    concurrency: int
    on_failure: str
    dead_letters: str
    paused: bool
    paused_partitions: dict[str, str]
    waits: str | None


class TriggerView(msgspec.Struct, frozen=True, kw_only=True):
    """A trigger. `after` is the event up to which an event trigger has looked, as last recorded.

    `refusal` says why it last refused an event or a request. Released clients refuse a kind that
    they don't know, so one with a `stream` is of the kind `event`, for the type `topic/<name>`.
    """

    name: str
    kind: Literal["event", "webhook"]
    event: SourceView | None
    webhook: WebhookView | None
    starts: str | None
    emits: str | None
    fires: int
    refused: int
    refusal: str | None
    refused_at: Stamp | None
    last: str | None
    last_at: Stamp | None
    after: str | None
    created_at: Stamp
    updated_at: Stamp
    revision: int
    stream: StreamView | None = None


class TriggerDetail(TriggerView, frozen=True, kw_only=True):
    """A trigger by itself. `spec` is that of its jobs with their trigger, or it as it was written;
    null for the trigger of a pipeline, whose spec has it. `registered_by` is the job whose script
    has registered it; it is `finished` once it has reached that script's limit."""

    spec: dict[str, Any] | None
    registered_by: str | None = None
    finished: bool = False


class TriggerPage(msgspec.Struct, frozen=True):
    """Triggers by name."""

    items: list[TriggerView]
    next_cursor: str | None


class TriggerPut(msgspec.Struct, frozen=True):
    """A trigger that was put."""

    name: str
    revision: int


async def list_triggers(call: Call[ListQuery, None]) -> Reply:
    """List the triggers."""
    page = page_of(
        call,
        keys.trigger(""),
        lambda name, entry: TriggerView(**_fields(call.gateway, name, entry)),
    )
    return Reply(TriggerPage(*page))


async def get_trigger(call: Call[ReadQuery, None]) -> Reply:
    """Get a trigger."""
    view, name = call.gateway.view, name_of(call.path("name"))
    entry = view.get(keys.trigger(name))
    if entry is None:
        raise NotFound(f"there is no trigger {name}", remedy="`jobctl trigger list` shows them.")
    detail = TriggerDetail(
        **_fields(call.gateway, name, entry),
        spec=_spec(view, entry.noun),
        registered_by=registered_by(view, name),
        finished=is_finished(view, name, call.clock()),
    )
    return Reply(detail, etag=entry.revision)


async def put_trigger(call: Call[ChangeQuery, bytes]) -> Reply:
    """Put a trigger: a webhook that emits events, or what starts a pipeline.

    What starts a job is the `trigger:` of its spec. `If-Match`, `If-None-Match: *` make it
    conditional.
    """
    name = name_of(call.path("name"))
    spec = await read_text(lambda: parse_trigger(call.body, name=name), len(call.body))
    if spec.target is not None:
        call.principal.check_defines()
    revision = await call.gateway.hooks.put_trigger(
        name,
        spec,
        principal=call.principal.token_id,
        if_match=call.if_match,
        if_none_match=call.if_none_match,
    )
    return Reply(TriggerPut(name, revision), revision=revision, etag=revision)


async def delete_trigger(call: Call[ChangeQuery, None]) -> Reply:
    """Delete a trigger, with the template of what it starts; `If-Match` makes it conditional."""
    name = name_of(call.path("name"))
    return Reply(revision=await call.gateway.hooks.delete_trigger(name, if_match=call.if_match))


def name_of(name: str) -> str:
    """Return a name of the path. Raises InvalidInput."""
    if not NAME_RE.fullmatch(name):
        raise InvalidInput(f"{name!r} is not a valid name: it must match {NAME_RE.pattern}")
    return name


def shown(source: EventSource) -> SourceView:
    """Return how a source of events looks outside."""
    return SourceView(list(source.types), dict(source.where))


def _fields(gateway: Gateway, name: str, entry: Entry) -> dict[str, Any]:
    record: TriggerRecord = gateway.webhooks.counts.added_to(name, entry)
    webhook, target = record.webhook, record.target
    fields = {
        "name": name,
        "kind": "event" if record.events is not None else "webhook",
        "event": shown(record.events) if record.events is not None else None,
        "webhook": (
            WebhookView(
                path=webhook.path,
                scheme=webhook.scheme,
                secrets=list(webhook.secrets),
                wait_ms=webhook.wait_ms,
                filter=dict(webhook.where),
            )
            if webhook is not None
            else None
        ),
        "starts": f"{target.kind}/{target.name}" if target is not None else None,
        "emits": record.emits or None,
        "fires": record.fires,
        "refused": record.refused,
        "refusal": record.refusal or None,
        "refused_at": stamp_or_none(record.refused_ms),
        "last": record.last or None,
        "last_at": stamp_or_none(record.last_ms),
        "after": event_id(record.after[0], 0) if record.events is not None else None,
        "created_at": stamp(record.created_ms),
        "updated_at": stamp(record.updated_ms),
        "revision": entry.revision,
    }
    if record.stream is not None:
        fields |= _stream_fields(gateway.view, record.stream, paused=record.paused)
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


def _spec(view: View, record: TriggerRecord) -> dict[str, Any] | None:
    if record.target is not None and record.target.kind == "job":
        template = view.get(keys.template(record.target.name))
        if template is None:
            return None
        trigger = Trigger(events=record.events, webhook=record.webhook, stream=record.stream)
        return normal_form(msgspec.structs.replace(template.noun, trigger=trigger))
    return record.spec if record.spec.keys() & {"event", "webhook"} else None


ROUTES: Final = (
    Route(
        "GET",
        "/triggers",
        "read",
        list_triggers,
        "List triggers",
        query=ListQuery,
        returns=TriggerPage,
    ),
    Route(
        "GET",
        "/triggers/{name}",
        "read",
        get_trigger,
        "Get a trigger",
        query=ReadQuery,
        returns=TriggerDetail,
        etag=True,
    ),
    Route(
        "PUT",
        "/triggers/{name}",
        "write",
        put_trigger,
        "Put a trigger",
        body=bytes,
        accepts=(JSON, *YAML),
        content=trigger_schema,
        example=EXAMPLE,
        returns=TriggerPut,
        etag=True,
        conditional=True,
        errors=("conflict", "invalid_spec"),
    ),
    Route(
        "DELETE",
        "/triggers/{name}",
        "write",
        delete_trigger,
        "Delete a trigger",
        status=204,
        conditional=True,
    ),
)
