"""Handlers for /actors: inspect the running actors of this node or another node."""

from __future__ import annotations

import asyncio
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from actors import addresses, limits
from actors.core.cluster.node_names import name_of
from actors.errors import NodeUnreachable, NotFound
from actors.model.reports import SlotReport
from jobd.api.cluster.actor_places import Place, place_of
from jobd.api.gateway.actor_reports import NoReport
from jobd.api.gateway.gateway import Gateway
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.cursor import make_cursor, read_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ListQuery, ReadQuery
from jobd.api.view_builders.reports import in_words
from jobd.api.views.node_views import ActorPage, ActorView

ROUTES: Final = Routes()
_NO_REPORT: Final = "this kind of actor gives no report"


class ActorQuery(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Actors whose address begins with `prefix`; `node` is another node's name or id."""

    prefix: str = ""
    node: str | None = None


class ActorGet(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`node` is a node's name or id. A run or a partition defaults to its owner."""

    node: str | None = None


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
    query, gateway = call.query, call.gateway
    node = gateway.node().id if query.node is None else gateway.cluster.find_node(query.node).id
    if node != gateway.node().id:
        asked = (("prefix", query.prefix), ("limit", query.limit), ("cursor", query.cursor))
        pairs = tuple((name, str(value)) for name, value in asked if value)
        return Reply(await gateway.ask_node(node, "list_actors", {}, pairs))
    after = read_cursor(query)
    rows = sorted(gateway.actors(), key=lambda row: row.address)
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
    """Return an actor with its report. The part of the path after `/actors` is its address.

    These actors report: `/scheduler`, `/slot/N`, `/run/ID`, `/partition/TOPIC/N`, `/replica` and
    `/gpus`. If one of them doesn't respond within a second, it is `stuck`. If its node doesn't
    respond either, the request fails.
    """
    gateway = call.gateway
    place = place_of(gateway, "/" + call.path("address").lstrip("/"), call.query.node)
    where = {"node": place.node, "node_name": name_of(gateway.view, place.node)}
    if not place.reports:
        return Reply(replace(await _counters(gateway, place), **where, summary=_NO_REPORT))
    # Another node is asked for both at once. The report goes first, and starts an idle actor.
    is_here = place.node == gateway.node().id
    early = None if is_here else asyncio.ensure_future(_counters(gateway, place))
    said: dict[str, Any]
    try:
        report = await gateway.reports.of(place.node, place.address)
        said = {"report": report, **in_words(gateway.view, report)._asdict()}
    except NoReport as error:
        if error.is_stuck and early is not None and early.cancel():
            raise _frozen(place, where["node_name"]) from error
        said = {"summary": str(error), "stuck": error.is_stuck}
    try:
        return Reply(replace(await (early or _counters(gateway, place)), **where, **said))
    except NotFound:  # a slot's actor starts with its first job
        slots = range(gateway.cluster.find_node(place.node).slots_total)
        if place.address not in map(addresses.slot, slots):
            raise
        return Reply(replace(_unused_slot(place.address), **where))


def _unused_slot(address: str) -> ActorView:
    return ActorView(
        address=address,
        parent=addresses.EXECUTION,
        class_="ExecutorSlot",
        state="unstarted",
        mailbox=0,
        handled=0,
        rate=0.0,
        handler_s=0.0,
        restarts=0,
        last_error=None,
        report=SlotReport(phase="free", phase_s=0.0),
        summary="free; it has had no job yet",
    )


async def _counters(gateway: Gateway, place: Place) -> ActorView:
    if place.node == gateway.node().id:
        rows = gateway.actors()
    else:  # an address sorts before all others that begin with it
        query = (("prefix", place.address), ("limit", "1"))
        page = await gateway.ask_node(place.node, "list_actors", {}, query)
        rows = msgspec.json.decode(page, type=ActorPage).items
    for row in rows:
        if row.address == place.address:
            return row
    raise NotFound(
        f"there is no actor at {place.address}",
        remedy="`jobctl actor list` lists the running actors.",
    )


def _frozen(place: Place, name: str) -> NodeUnreachable:
    error = NodeUnreachable(
        f"{place.address} on {name} is stuck: neither the actor nor its node responded within "
        f"{limits.REPORT_WAIT_S:g}s",
        remedy="Check that its machine is awake and online, and try again.",
    )
    error.node = place.node
    return error
