"""Handlers for /actors: inspect the running actors of this node or another node."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.errors import NotFound
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import make_cursor, read_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ListQuery, NodeId, ReadQuery
from jobd.api.views.node_views import ActorPage, ActorView

ROUTES: Final = Routes()


class ActorQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Actors whose address begins with `prefix`; `node` is the id of another node."""

    prefix: str = ""
    node: NodeId | None = None


class ActorGet(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`node` is the id of another node."""

    node: NodeId | None = None


@ROUTES.add(
    "GET",
    "/actors",
    "read",
    "List running actors",
    returns=ActorPage,
    errors=("not_found", "node_unreachable"),
)
async def list_actors(call: Call[ActorQuery, None]) -> Reply:
    """List the running actors of this node, or of the node given by `node`."""
    elsewhere = await _elsewhere(call, "list_actors")
    if elsewhere is not None:
        return elsewhere
    query, after = call.query, read_cursor(call.query)
    rows = sorted(call.gateway.actors(), key=lambda row: row.address)
    rows = [r for r in rows if r.address > after and r.address.startswith(query.prefix)]
    page = rows[: query.limit]
    more = len(rows) > len(page)
    return Reply(ActorPage(page, make_cursor(page[-1].address, query) if more else None))


@ROUTES.add(
    "GET",
    "/actors/{address:.+}",
    "read",
    "Get a running actor",
    returns=ActorView,
    errors=("node_unreachable",),
)
async def get_actor(call: Call[ActorGet, None]) -> Reply:
    """Return an actor. The part of the path after `/actors` is the actor's address."""
    elsewhere = await _elsewhere(call, "get_actor")
    if elsewhere is not None:
        return elsewhere
    address = "/" + call.path("address").lstrip("/")
    for row in call.gateway.actors():
        if row.address == address:
            return Reply(row)
    raise NotFound(
        f"there is no actor at {address}", remedy="`jobctl actor list` lists the running actors."
    )


async def _elsewhere(call: Call[Any, None], operation: str) -> Reply | None:
    """Return what another node answers, when the query names one."""
    node = call.query.node
    if node is None or node == call.gateway.node().id:
        return None
    query = msgspec.structs.asdict(call.query)
    asked = ("prefix", "limit", "cursor")
    pairs = tuple((name, str(query[name])) for name in asked if query.get(name))
    return Reply(await call.gateway.ask_node(node, operation, dict(call.params), pairs))
