"""Triggers, which start a job or pipeline on an event, a webhook, records or a request.

A trigger without a source is manual: it saves a job that only people start.
`trigger/<name>` holds the trigger, including an event trigger's position in the event log.
`webhook/<path>` names the only trigger of a path, and `consumer/<topic>/<group>` names the only
trigger of a consumer group.
"""

from __future__ import annotations

from typing import Any, Final, Literal

import msgspec

from actors.model.event import Place, Where
from actors.model.health import FailedEvents
from actors.model.target import Target
from actors.model.topic import Start

WEBHOOK_EVENT: Final = "jobd:webhook:received"  # a request to the webhook of a step


class EventSource(msgspec.Struct, frozen=True, array_like=True):
    """Events that match one of the globs in `types`, and whose data passes the filter `where`."""

    types: tuple[str, ...]
    where: Where = ()
    inherit_date: bool = False  # what they start has the date of the job or run behind the event


class EarlierSource(msgspec.Struct, frozen=True, array_like=True):
    """The source before an edit, which still applies to the events up to the place of that edit."""

    source: EventSource
    upto: Place


class WebhookSource(msgspec.Struct, frozen=True, array_like=True):
    """Requests to POST /webhooks/<path>, authenticated with one of the named `secrets`."""

    path: str
    scheme: str
    secrets: tuple[str, ...] = ()
    wait_ms: int = 0  # 0: answered as soon as it is started
    where: Where = ()


class StreamSource(msgspec.Struct, frozen=True, array_like=True):
    """Batches of a topic's records, `concurrency` at a time in each partition."""

    topic: str
    group: str = ""  # a stored trigger has one; in a spec it may be left to the job's name
    start_from: Start = Start()
    batch_size: int = 10
    batch_timeout_ms: int = 5_000
    concurrency: int = 1
    on_failure: Literal["dead_letter", "skip", "pause"] = "dead_letter"

    @property
    def dead_letters(self) -> str:
        """The name of the topic for records that can't be processed."""
        return f"{self.topic}.dlq.{self.group}"


class ServeSource(msgspec.Struct, frozen=True, array_like=True):
    """Requests to a server, whose job runs only while there is demand."""

    port: int = 0  # 0: a free port
    ready: str = "/"
    idle_ms: int = 600_000
    wait_ms: int = 120_000
    start_timeout_ms: int = 1_800_000
    yield_after_ms: int = 10_000
    # How long it keeps its room from a job that it interrupted. It is 0 if the spec has a
    # `yield_after`, and None if an early release has stored the server.
    keep_ms: int | None = None

    @property
    def warm_ms(self) -> int:
        """The time without work after which the server gives way to a job that it interrupted."""
        return max(self.yield_after_ms, min(self.keep_ms or 0, self.idle_ms))


class ServerJob(msgspec.Struct, frozen=True, array_like=True):
    """The definition that a server's job was started from. The trigger has the job's name."""

    source: ServeSource
    template_revision: int


class TriggerRecord(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """trigger/<name>: at most one source, and a target to start or the type of an event to emit."""

    principal: str  # id of the token that defined it
    created_ms: int
    updated_ms: int
    target: Target | None = None
    emits: str = ""
    events: EventSource | None = None
    webhook: WebhookSource | None = None
    after: Place = (0, 0)  # all events up to here were looked at
    fires: int = 0
    refused: int = 0  # events and requests that could not start it
    last: str = ""  # id of what it started last
    last_ms: int = 0
    spec: dict[str, Any] = {}  # as it was written
    refusal: str = ""  # why it refused last
    refused_ms: int = 0
    stream: StreamSource | None = None
    paused: bool = False
    serve: ServeSource | None = None
    is_ready: bool = False  # the server's `last` job has passed its readiness probe
    failed_starts: int = 0  # in a row, before the `last` job
    failed_events: FailedEvents | None = None
    # The revisions between which the last pause skipped events, and the count of all pauses.
    paused_after: int = 0
    resumed_after: int = 0
    skipped: int = 0
    # The revision before the last edit. 0 means unknown.
    defined_after: int = 0
    earlier: EarlierSource | None = None  # until `after` has passed it

    @property
    def is_manual(self) -> bool:
        """Whether only people start the trigger's jobs."""
        return bool(self.target) and not (self.events or self.webhook or self.stream or self.serve)

    def skips(self, revision: int) -> bool:
        """Return whether an event of this revision happened during the trigger's pause."""
        return self.paused_after < revision and (self.paused or revision <= self.resumed_after)


ServerState = Literal[
    "stopped", "waiting", "starting", "ready", "stopping", "away", "failed", "paused"
]
