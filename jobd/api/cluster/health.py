"""Handlers for the node's status and its liveness and readiness checks."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from jobd.api.routing.call import Call, Reply
from jobd.api.routing.query import NoQuery, ReadQuery
from jobd.api.routing.route import Route
from jobd.api.views.node_views import NodeStatus


class Health(msgspec.Struct, frozen=True, omit_defaults=True):
    """The result of a health check. `reason` explains why a node is not ready."""

    ok: bool
    reason: str = ""


async def get_status(call: Call[ReadQuery, None]) -> Reply:
    """Return the status of the node that receives the request."""
    return Reply(call.gateway.status())


async def get_liveness(call: Call[Any, None]) -> Reply:
    """Return 200 whenever the node's process is responding."""
    return Reply(Health(True))


async def get_readiness(call: Call[Any, None]) -> Reply:
    """Return 200 if the node is ready for work, or 503 with the reason if it is not."""
    ready, reason = call.gateway.health()
    return Reply(Health(ready, reason), status=200 if ready else 503)


ROUTES: Final = (
    Route(
        "GET",
        "/status",
        "read",
        get_status,
        "Get this node's status",
        query=ReadQuery,
        returns=NodeStatus,
    ),
)
HEALTH_ROUTES: Final = (
    Route(
        "GET",
        "/healthz",
        "public",
        get_liveness,
        "Check that the node is alive",
        query=NoQuery,
        returns=Health,
    ),
    Route(
        "GET",
        "/readyz",
        "public",
        get_readiness,
        "Check that the node is ready",
        query=NoQuery,
        returns=Health,
        others=(503,),
    ),
)
