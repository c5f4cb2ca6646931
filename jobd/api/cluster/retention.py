"""Handlers for /cluster/retention: how long finished work, logs and artifacts are kept."""

from __future__ import annotations

from itertools import chain
from typing import Annotated, Final

import msgspec
from msgspec import Meta
from msgspec.structs import asdict

from actors import limits
from actors.core.cluster.adoption import is_member
from actors.core.records.retention_policy import policy_of
from actors.core.retention.new_ages import changed_policy, doomed_by, doomed_on
from actors.core.spec.quantity import (
    DURATION_PATTERN,
    SIZE_PATTERN,
    duration_ms,
    duration_text,
    size,
)
from actors.errors import InvalidInput
from jobd.api.base.pacing import paced
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, NodeReference, ReadQuery
from jobd.api.views.cluster_views import DoomedResult, DoomedResults, RetentionView

_Age = Annotated[str, Meta(max_length=32, extra_json_schema={"pattern": DURATION_PATTERN})]
_Size = Annotated[str, Meta(max_length=32, extra_json_schema={"pattern": SIZE_PATTERN})]

ROUTES: Final = Routes()


class RetentionBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The settings to change: ages of at least `1h`, and a budget such as `64MiB`."""

    finished: _Age | None = None
    logs: _Age | None = None
    artifacts: _Age | None = None
    budget: _Size | None = None


class NewAges(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The ages that you are about to set. `folders` is `storage.failed_folders.keep` of `node`."""

    finished: _Age | None = None
    logs: _Age | None = None
    artifacts: _Age | None = None
    folders: _Age | None = None
    node: NodeReference | None = None


@ROUTES.add(
    "GET", "/cluster/retention", "read", "Get the retention settings", returns=RetentionView
)
async def get_retention(call: Call[ReadQuery, None]) -> Reply:
    """Return how long finished jobs and runs, logs and artifacts are kept."""
    used_bytes = await call.gateway.retention.used_bytes()
    fields = asdict(policy_of(call.gateway.view))
    raised_at = {age.removesuffix("_ms"): stamp(ms) for age, ms in fields.pop("raised").items()}
    return Reply(RetentionView(**fields, used_bytes=used_bytes, raised_at=raised_at))


@ROUTES.add(
    "GET",
    "/cluster/retention/preview",
    "read",
    "Preview a change of the retention",
    returns=DoomedResults,
)
async def preview_retention(call: Call[NewAges, None]) -> Reply:
    """List the results of costly work that these ages would delete at once."""
    view, query, now_ms = call.gateway.view, call.query, call.clock()
    policy = changed_policy(view, _ages_ms(query), now_ms)
    doomed = doomed_by(view, policy, now_ms)
    if query.folders is not None or query.node is not None:
        node = call.gateway.cluster.node_id(query.node) if query.node else ""
        keep_ms = duration_ms(query.folders or "")
        if keep_ms is None or not is_member(view, node):
            raise InvalidInput("give both `folders`, such as 12h, and the id or name of a `node`")
        doomed = chain(doomed, doomed_on(view, node, keep_ms, now_ms))
    found = [result async for result in paced(doomed) if result]
    found.sort(key=lambda result: -result.size_bytes)
    items = [
        DoomedResult(job=job_id, name=name, kind=kind, size_bytes=size_bytes or None)
        for job_id, name, kind, size_bytes in found[: limits.LIST_ITEMS]
    ]
    return Reply(DoomedResults(items, len(found)))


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
    """Change some retention settings. A shorter age also deletes existing data.

    Under any age but the default, later results are deleted on time. If there are results of costly
    work, every node has to be upgraded before you can raise a default age.
    """
    fields = _ages_ms(call.body)
    if call.body.budget is not None:
        fields["budget_bytes"] = _budget_bytes(call.body.budget)
    return Reply(revision=await call.gateway.retention.change(fields))


def _ages_ms(given: RetentionBody | NewAges) -> dict[str, int]:
    ages = {"finished": given.finished, "logs": given.logs, "artifacts": given.artifacts}
    return {f"{name}_ms": _age_ms(name, text) for name, text in ages.items() if text is not None}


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
