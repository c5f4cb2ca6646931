"""Handlers for /nodes/{id}/logs and /nodes/{id}/doctor: troubleshoot a node from anywhere."""

from __future__ import annotations

from typing import Annotated, Final

from msgspec import Meta

from actors import limits
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.other_node import is_for_this_node, pass_on
from jobd.api.routing.query import Number, ReadQuery
from jobd.api.views.diagnosis_views import Diagnosis, NodeLog

ROUTES: Final = Routes()


class NodeLogQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The first `limit` messages whose `seq` is above `after`. Without `after`, the last ones."""

    after: Number | None = None
    limit: Annotated[int, Meta(ge=1, le=limits.NODE_LOG_LINES)] = 100


@ROUTES.add(
    "GET",
    "/nodes/{id}/logs",
    "admin",
    "Read a node's own log",
    returns=NodeLog,
    errors=("node_unreachable",),
)
async def get_node_logs(call: Call[NodeLogQuery, None]) -> Reply:
    """Return recent messages of a node's own log, including those from before its last restart."""
    after, limit = call.query.after, call.query.limit
    if is_for_this_node(call):
        return Reply(NodeLog(await call.gateway.diagnostics.read_log(after, limit)))
    start = () if after is None else (("after", str(after)),)
    return await pass_on(call, "get_node_logs", query=(("limit", str(limit)), *start))


@ROUTES.add(
    "GET",
    "/nodes/{id}/doctor",
    "admin",
    "Check a node's machine for problems",
    returns=Diagnosis,
    errors=("node_unreachable",),
)
async def diagnose_node(call: Call[ReadQuery, None]) -> Reply:
    """Run the checks of `jobd doctor` on a node. The checks change nothing."""
    if not is_for_this_node(call):
        return await pass_on(call, "diagnose_node", takes_s=limits.DOCTOR_S)
    gateway = call.gateway
    return Reply(await gateway.diagnostics.diagnose(gateway.node(), gateway.cluster.view()))
