"""Handlers for /audit: list the audit trail and check it for tampering."""

from __future__ import annotations

import re
from typing import Annotated, Final

import msgspec
from msgspec import Meta

from actors.core.security.audit import AuditRecord, Head, Verdict
from actors.errors import InvalidInput
from actors.model.ids import short_id
from jobd.api.base.stamp import stamp
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import make_cursor, read_number
from jobd.api.routing.declaration import Routes
from jobd.api.routing.other_node import pass_on
from jobd.api.routing.query import ListQuery, ReadQuery, Since, moment_or_ago
from jobd.api.views.audit_views import AuditPageView, AuditView, VerdictView

_HEAD: Final = re.compile(r"([1-9][0-9]{0,15}):([0-9a-f]{64})")

ROUTES: Final = Routes()


class AuditQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Newest first. `actor` is a token's id or name; `since` a moment, or how long ago (`2h`).

    Repeat `token` for the records of several token ids. Each node has its own trail, and `node` is
    the id or name of the node to ask.
    """

    actor: str | None = None
    operation: str | None = None
    decision: str | None = None
    since: Since | None = None
    token: tuple[str, ...] = ()
    node: str | None = None


class VerifyQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`head` is `<n>:<digest>`, as an earlier check returned it; that record must still exist."""

    head: Annotated[str, Meta(extra_json_schema={"pattern": f"^{_HEAD.pattern}$"})] | None = None


@ROUTES.add(
    "GET",
    "/audit",
    "admin",
    "List audit records",
    returns=AuditPageView,
    errors=("node_unreachable", "not_found"),
)
async def list_audit(call: Call[AuditQuery, None]) -> Reply:
    """List the records of the audit trail, newest first."""
    query = call.query
    node = None if query.node is None else call.gateway.cluster.node_id(query.node)
    if node not in (None, call.gateway.node().id):
        return await pass_on(call, "list_audit", to=node, query=_for_other_node(query))
    limit, last = query.limit, read_number(query)
    since_ms = moment_or_ago("since", query.since, call.clock())

    def wanted(record: AuditRecord) -> bool:
        return (
            record.time_ms >= since_ms
            and query.actor in (None, record.actor, short_id(record.actor), record.name)
            and (not query.token or record.actor in query.token)
            and query.operation in (None, record.operation)
            and query.decision in (None, record.decision)
        )

    page = await call.gateway.audit.read(last, limit, wanted)
    cursor = make_cursor(str(page.before), query) if page.before else None
    return Reply(AuditPageView([_view(record) for record in page.records], cursor))


@ROUTES.add("GET", "/audit/verify", "admin", "Verify the audit trail", returns=VerdictView)
async def verify_audit(call: Call[VerifyQuery, None]) -> Reply:
    """Check that no audit record has been changed or deleted."""
    verdict = await call.gateway.audit.verify(_head(call.query.head))
    return Reply(_verdict_view(verdict))


def _for_other_node(query: AuditQuery) -> tuple[tuple[str, str], ...]:
    given = msgspec.structs.asdict(query) | {"node": None, "token": None}
    pairs = ((name, str(value)) for name, value in given.items() if value is not None)
    return (*pairs, *(("token", each) for each in query.token))


def _head(text: str | None) -> Head | None:
    if text is None:
        return None
    match = _HEAD.fullmatch(text)
    if match is None:
        raise InvalidInput(f"head must be <n>:<digest> as `verify` shows it, not {text!r}")
    return Head(int(match[1]), match[2])


def _view(record: AuditRecord) -> AuditView:
    fields = msgspec.structs.asdict(record)
    return AuditView(time=stamp(fields.pop("time_ms")), **fields)


def _verdict_view(verdict: Verdict) -> VerdictView:
    return VerdictView(
        whole=not verdict.problem,
        problem=verdict.problem,
        records=verdict.records,
        first=verdict.first,
        head=f"{verdict.head_n}:{verdict.head_digest}",
    )
