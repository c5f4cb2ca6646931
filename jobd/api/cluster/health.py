"""Handlers for the node's status and its liveness and readiness checks."""

from __future__ import annotations

from typing import Final

import msgspec

from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import NoQuery, ReadQuery
from jobd.api.views.node_views import NodeStatus

ROUTES: Final = Routes()
HEALTH_ROUTES: Final = Routes()


class Health(msgspec.Struct, frozen=True, omit_defaults=True):
    """The result of a health check. `reason` explains why a node is not ready."""

    ok: bool
    reason: str = ""


@ROUTES.add("GET", "/status", "read", "Get this node's status", returns=NodeStatus)
async def get_status(call: Call[ReadQuery, None]) -> Reply:
    """Return the status of the node that receives the request."""
    return Reply(call.gateway.status())


@HEALTH_ROUTES.add("GET", "/healthz", "public", "Check that the node is alive", returns=Health)
async def get_liveness(call: Call[NoQuery, None]) -> Reply:
    """Return 200 whenever the node's process is responding."""
    return Reply(Health(True))


@HEALTH_ROUTES.add(
    "GET", "/readyz", "public", "Check that the node is ready", returns=Health, others=(503,)
)
async def get_readiness(call: Call[NoQuery, None]) -> Reply:
    """Return 200 if the node is ready for work, or 503 with the reason if it is not."""
    ready, reason = call.gateway.health()
    return Reply(Health(ready, reason), status=200 if ready else 503)
