"""Pass a request on to the node that it names, even if that node is behind NAT."""

from __future__ import annotations

from typing import Any, Final

from actors.errors import NodeUnreachable, NotFound
from jobd.api.routing.call import Call, Reply

_REPLAYED: Final = "Idempotent-Replayed"


def is_for_this_node(call: Call[Any, Any]) -> bool:
    """Return whether a request's path names the node that has received it."""
    return call.gateway.cluster.node_id(call.path("id")) == call.gateway.node().id


async def pass_on(
    call: Call[Any, Any],
    operation: str,
    *,
    to: str | None = None,
    query: tuple[tuple[str, str], ...] = (),
    body: bytes = b"",
    takes_s: float = 0.0,
) -> Reply:
    """Return the other node's response. Raises its error, NotFound, NodeUnreachable."""
    node = call.gateway.cluster.find_node(call.path("id") if to is None else to)
    params = {} if to is not None else {"id": node.id}
    key = call.idempotency_key if body else None
    headers = {"Idempotency-Key": key} if key else {}
    try:
        reply = await call.gateway.perform_at(
            node.id, operation, {**call.params, **params}, query, body, takes_s, headers
        )
    except NotFound as error:
        if operation not in error.message:
            raise
        message = f"node {node.id} runs an older version of JobD, which doesn't support this"
        raise NotFound(message, remedy="Upgrade that node on its machine.") from None
    except NodeUnreachable as error:
        error.message = f"node {node.id} can't be reached"
        error.remedy = "Check that its machine is awake and online, and try again."
        raise
    replayed = {_REPLAYED: "true"} if _REPLAYED in reply.headers else {}
    return Reply(reply.body, status=reply.status, headers=replayed)
