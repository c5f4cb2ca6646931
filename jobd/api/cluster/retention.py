"""Handlers for /cluster/retention: how long finished work, logs and artifacts are kept."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec
from msgspec import Meta
from msgspec.structs import asdict

from actors import limits
from actors.core.records.retention_policy import policy_of
from actors.core.spec.quantity import (
    DURATION_PATTERN,
    SIZE_PATTERN,
    duration_ms,
    duration_text,
    size,
)
from actors.errors import InvalidInput
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.views.cluster_views import RetentionView

_Age = Annotated[str, Meta(max_length=32, extra_json_schema={"pattern": DURATION_PATTERN})]
_Size = Annotated[str, Meta(max_length=32, extra_json_schema={"pattern": SIZE_PATTERN})]

ROUTES: Final = Routes()


class RetentionBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The settings to change: ages of at least `1h`, and a budget such as `64MiB`."""

    finished: _Age | None = None
    logs: _Age | None = None
    artifacts: _Age | None = None
    budget: _Size | None = None


@ROUTES.add(
    "GET", "/cluster/retention", "read", "Get the retention settings", returns=RetentionView
)
async def get_retention(call: Call[ReadQuery, None]) -> Reply:
    """Return how long finished jobs and runs, logs and artifacts are kept."""
    used_bytes = await call.gateway.retention.used_bytes()
    return Reply(RetentionView(**asdict(policy_of(call.gateway.view)), used_bytes=used_bytes))


@ROUTES.add(
    "POST",
    "/cluster/retention",
    "admin",
    "Change the retention settings",
    example={"finished": "14d", "logs": "30d"},
    status=204,
    errors=("conflict",),
)
async def set_retention(call: Call[ChangeQuery, RetentionBody]) -> Reply:
    """Change some retention settings. They also apply to existing data, which they may delete."""
    ages = asdict(call.body)
    budget = ages.pop("budget")
    fields = {f"{name}_ms": _age_ms(name, text) for name, text in ages.items() if text is not None}
    if budget is not None:
        fields["budget_bytes"] = _budget_bytes(budget)
    return Reply(revision=await call.gateway.retention.change(fields))


def _age_ms(name: str, text: str) -> int:
    age_ms, least_ms = duration_ms(text), limits.TERMINAL_KEEP_S * 1000
    if age_ms is None or not least_ms <= age_ms <= limits.DURATION_MS:
        raise InvalidInput(
            f"`{name}` can't be {text!r}",
            remedy=f"Give an age from {duration_text(least_ms)} to "
            f"{duration_text(limits.DURATION_MS)}, such as 30d.",
        )
    return age_ms


def _budget_bytes(text: str) -> int:
    budget_bytes = size(text)
    if budget_bytes is None or budget_bytes > limits.KEPT_MOST_BYTES:
        raise InvalidInput(
            f"the budget can't be {text!r}; it must be a size of at most "
            f"{limits.KEPT_MOST_BYTES} bytes (KEPT_MOST_BYTES)",
            remedy="Give a size such as 128MiB. Every node keeps these records in memory.",
        )
    return budget_bytes
