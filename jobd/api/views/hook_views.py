"""Hooks and their deliveries as the API returns them."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.unpinned import RunsOn
from jobd.api.base.problem import Place
from jobd.api.base.stamp import Stamp
from jobd.api.views.health_views import WorkHealth
from jobd.api.views.page import Page
from jobd.api.views.trigger_views import SourceView


class HookView(msgspec.Struct, frozen=True, kw_only=True):
    """A hook. `disabled` gives the reason if the hook is disabled, and is null otherwise.

    `url` is null if the hook starts a job or a pipeline, or if its URL is a secret. `failure` says
    why the latest delivery attempt failed, and is null if it succeeded. `waits` gives the reason
    while the hook may hold events back. An alert has the `format` `alert`, and no event types.
    """

    name: str
    event: SourceView
    url: str | None
    format: str | None
    starts: str | None
    disabled: str | None
    pending: int
    fires: int
    refused: int
    last: str | None
    last_at: Stamp | None
    created_at: Stamp
    updated_at: Stamp
    revision: int
    failure: str | None = None
    waits: str | None = None
    health: WorkHealth | None = None


class HookDetail(HookView, frozen=True, kw_only=True):
    """A hook, including its spec and warnings about probable mistakes in it."""

    spec: dict[str, Any]
    warnings: list[Place] = []
    runs_on: RunsOn | None = None


class HookPage(Page[HookView], frozen=True):
    """A page of hooks, sorted by name."""


class HookPut(msgspec.Struct, frozen=True):
    """The name and revision of a hook that was created or updated."""

    name: str
    revision: int
    warnings: list[Place] = []
    runs_on: RunsOn | None = None


class DeliveryView(msgspec.Struct, frozen=True, kw_only=True):
    """The delivery of one event. `id` is the event's id. The receiver sees `webhook_id`."""

    id: str
    webhook_id: str
    event_type: str
    state: Literal["pending", "delivered", "failed"]
    attempts: int
    status: int | None
    detail: str
    took_ms: int | None
    created_at: Stamp
    due_at: Stamp | None
    last_at: Stamp | None


class DeliveryPage(Page[DeliveryView], frozen=True):
    """A page of deliveries, oldest first."""


class Redelivered(msgspec.Struct, frozen=True):
    """The id of a delivery that is being sent again."""

    id: str


class HookTested(msgspec.Struct, frozen=True):
    """The ids of the test deliveries, one for each receiver."""

    deliveries: list[str]
