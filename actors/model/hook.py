"""Hooks, which send a webhook or start a job on an event, and the records of their deliveries."""

from __future__ import annotations

from typing import Any, Final, Literal

import msgspec

from actors.model.event import Event, Place
from actors.model.health import FailedEvents
from actors.model.target import Target
from actors.model.trigger import EarlierSource, EventSource

BodyFormat = Literal["cloudevents", "slack", "template"]
DeliveryState = Literal["pending", "delivered", "failed"]

ALERT_NEWS: Final = "alert"  # the event type of an alert's deliveries, except for tests


class Sending(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """An outgoing webhook. It refers to secrets by name."""

    url: str
    format: BodyFormat = "cloudevents"
    body: Any = None  # of a template
    secrets: tuple[str, ...] = ()  # each signs
    headers: dict[str, str] = {}
    secret_headers: dict[str, str] = {}  # header -> the name of a secret
    timeout_ms: int = 10_000
    url_secret: str = ""  # the name of a secret that is the URL, instead

    @property
    def told_secrets(self) -> tuple[str, ...]:
        """The secrets whose values the receiver gets. The other secrets only sign the request."""
        return (*self.secret_headers.values(), *([self.url_secret] if self.url_secret else []))


class Alert(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """Messages about changes of health. `to` names the secrets that hold Apprise URLs."""

    to: tuple[str, ...]
    after: int = 1
    remind_ms: int = 0
    log_lines: int = 20


class HookRecord(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """hook/<name>: the events to match, and a webhook to send or a target to start."""

    principal: str  # id of the token that put it
    created_ms: int
    updated_ms: int
    events: EventSource
    sends: Sending | None = None
    target: Target | None = None
    after: Place = (0, 0)  # all events up to here were looked at
    disabled: str = ""  # why it does nothing
    fires: int = 0
    refused: int = 0
    last: str = ""  # id of what it made last: a delivery, a job or a run
    last_ms: int = 0
    spec: dict[str, Any] = {}  # as it was written
    alert: Alert | None = None  # an alert matches no events
    failed_events: FailedEvents | None = None
    # The revision before the last edit. 0 means unknown.
    defined_after: int = 0
    earlier: EarlierSource | None = None  # until `after` has passed it

    @property
    def delivers(self) -> bool:
        """Whether it has deliveries, as a webhook or an alert."""
        return self.sends is not None or self.alert is not None


class Delivery(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """delivery/<hook>/<revision>-<k>: one event on its way to one receiver."""

    event: Event
    state: DeliveryState
    created_ms: int
    due_ms: int  # while pending: when it is sent next
    attempts: int = 0
    tries: int = 0  # of these, since it was last asked for: what the schedule counts
    status: int = 0  # of the last answer; 0: there was none
    detail: str = ""  # what went wrong last
    last_ms: int = 0  # of the last attempt
    took_ms: int = 0
    is_cut: bool = False  # the event's data was too large to be kept
    claimed_until_ms: int = 0  # of an alert: a node is sending it, so no other node may
    reached: tuple[str, ...] = ()  # of an alert: digests of the recipients that have it already
    is_unconfirmed: bool = False  # of an alert: an attempt may have arrived
