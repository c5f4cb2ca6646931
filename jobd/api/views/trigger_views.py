"""Triggers and servers as the API returns them."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.trigger import ServerState
from actors.model.unpinned import RunsOn
from jobd.api.base.problem import Place
from jobd.api.base.stamp import Stamp
from jobd.api.views.health_views import WorkHealth
from jobd.api.views.page import Page


class ServerView(msgspec.Struct, frozen=True, kw_only=True):
    """A server's settings and state. `port` is null if each of its jobs gets a free port.

    `type` is the type of its jobs, `job` is the latest of them, and `node` is the name of the node
    on which that job runs. The state is `waiting` while the job waits for a node, `away` while the
    job's node is away, and `failed` if the last start failed. Once the job has ended, `detail` says
    why.
    """

    name: str
    type: str
    state: ServerState
    job: str | None
    node: str | None
    detail: str | None
    port: int | None
    ready: str
    idle_ms: int
    wait_ms: int
    start_timeout_ms: int
    yield_after_ms: int = 10_000


class SourceView(msgspec.Struct, frozen=True):
    """The events that a trigger matches: any of the `types` (globs), narrowed by `filter`."""

    types: list[str]
    filter: dict[str, Any]


class WebhookView(msgspec.Struct, frozen=True, kw_only=True):
    """The settings of the endpoint POST /webhooks/{path}. `secrets` contains only their names."""

    path: str
    scheme: str
    secrets: list[str]
    wait_ms: int
    filter: dict[str, Any]


class StreamView(msgspec.Struct, frozen=True, kw_only=True):
    """The topic that a stream trigger reads, and how it batches the records.

    `waits` gives the reason if the trigger is not reading, such as a missing topic.
    `paused_partitions` maps each paused `<topic>/<partition>` to the reason.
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
    """A trigger, as it appears in a list.

    `after` is the last event that an event trigger is recorded to have examined. `refusal` says why
    the trigger last rejected an event or a request. A trigger
    with a `stream` is reported as the kind `event`, with the event type `topic/<name>`, and a
    trigger with `serve` likewise, with the event type `server/<name>`, and a `manual` trigger with
    the event type `manual`. `waits` gives the reason while an event trigger may hold events back,
    for lack of space for their data or their keys. `skipped` counts the events during pauses.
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
    serve: ServerView | None = None
    waits: str | None = None
    health: WorkHealth | None = None
    manual: bool = False
    paused: bool = False
    skipped: int = 0


class TriggerDetail(TriggerView, frozen=True, kw_only=True):
    """A trigger, including its spec.

    For a trigger that starts jobs, `spec` is the job spec with its trigger. It is null for a
    trigger that is defined in a pipeline's spec, and otherwise is the trigger as you wrote it.
    `registered_by` is the JavaScript job that registered the trigger, if any. `finished` is true
    once such a trigger has reached the limit that the job set.
    """

    spec: dict[str, Any] | None
    registered_by: str | None = None
    finished: bool = False
    warnings: list[Place] = []


class TriggerPage(Page[TriggerView], frozen=True):
    """A page of triggers, sorted by name."""


class TriggerPut(msgspec.Struct, frozen=True):
    """The name and revision of a trigger that was created or updated."""

    name: str
    revision: int
    warnings: list[Place] = []
    runs_on: RunsOn | None = None


class ServerPage(Page[ServerView], frozen=True):
    """A page of servers, sorted by name."""
