"""Handlers for /cluster and /nodes: membership, node status, cordoning and draining."""

from __future__ import annotations

from typing import Annotated, Any, Final

import msgspec
from msgspec import Meta

from actors import limits
from actors.core.spec.quantity import DURATION_PATTERN, duration_ms
from actors.errors import InvalidInput
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.grants import own_token
from jobd.api.routing.query import ChangeQuery, ReadQuery
from jobd.api.view_builders.staying import staying_warning
from jobd.api.views.cluster_views import ClusterView
from jobd.api.views.node_views import DrainMode, NodePage, NodeView, SoleCopies

ROUTES: Final = Routes()


class DrainBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """How to drain a node. `deadline` is a duration from now. By default there is no deadline.

    With `evacuate`, other nodes fetch the data that only this node has, once its jobs have left.
    """

    mode: DrainMode = "finish"
    deadline: Annotated[str, Meta(extra_json_schema={"pattern": DURATION_PATTERN})] | None = None
    evacuate: bool = False


class AdoptQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`force` adopts a worker even if it has newer records than the backup.

    It is the default, unless the cluster was restored with a hold.
    """

    force: bool | None = None


class MemberBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The id or name of the worker to promote to a voter."""

    node: str


@ROUTES.add("GET", "/cluster", "read", "Get the cluster's status", returns=ClusterView)
async def get_cluster(call: Call[ReadQuery, None]) -> Reply:
    """Return the cluster's members and the state of its consensus protocol."""
    return Reply(call.gateway.cluster.view())


@ROUTES.add(
    "POST",
    "/cluster/members",
    "admin",
    "Promote a worker to a voter",
    returns=ClusterView,
    errors=("not_found", "conflict"),
)
async def add_member(call: Call[ChangeQuery, MemberBody]) -> Reply:
    """Promote a worker to a voter. This starts a new epoch."""
    cluster = call.gateway.cluster
    revision = await cluster.add_member(cluster.node_id(call.body.node))
    return Reply(cluster.view(), revision=revision)


@ROUTES.add(
    "DELETE",
    "/cluster/members/{id}",
    "admin",
    "Demote a voter or remove a dead node",
    status=204,
    errors=("conflict",),
)
async def remove_member(call: Call[ChangeQuery, None]) -> Reply:
    """Demote a voter to a worker in a new epoch, or remove a node that is permanently gone."""
    cluster = call.gateway.cluster
    revision = await cluster.remove_member(cluster.node_id(call.path("id"), of_any=True))
    return Reply(revision=revision)


@ROUTES.add("GET", "/nodes", "read", "List nodes", returns=NodePage, subject=own_token)
async def list_nodes(call: Call[ReadQuery, None]) -> Reply:
    """List nodes, including nodes that are lost or have left.

    Clients send this request first, to find other nodes. A narrow token gets an empty list.
    """
    return Reply(NodePage(call.gateway.cluster.nodes() if call.principal.scopes else [], None))


@ROUTES.add("GET", "/nodes/{id}", "read", "Get a node", returns=NodeView)
async def get_node(call: Call[ReadQuery, None]) -> Reply:
    """Return a node."""
    return Reply(node_in_path(call))


@ROUTES.add(
    "GET",
    "/nodes/{id}/sole-copies",
    "read",
    "Get the data that only a node has",
    returns=SoleCopies,
)
async def get_sole_copies(call: Call[ReadQuery, None]) -> Reply:
    """Return the data that only this node has. Copies on other drained nodes don't count."""
    return Reply(await call.gateway.evacuations.report(node_in_path(call).id))


@ROUTES.add(
    "POST",
    "/nodes/{id}/drain",
    "write",
    "Drain a node",
    example={"mode": "requeue", "deadline": "10m"},
    returns=NodeView,
)
async def drain_node(call: Call[ChangeQuery, DrainBody]) -> Reply:
    """Cordon a node, and let its jobs finish or requeue them on other nodes."""
    node, deadline_ms = node_in_path(call).id, 0
    if call.body.deadline is not None:
        left_ms = duration_ms(call.body.deadline)
        if left_ms is None or left_ms > limits.DURATION_MS:
            raise InvalidInput(
                f"deadline must be a duration such as 10m, not {call.body.deadline!r}"
            )
        deadline_ms = call.clock() + left_ms
    revision = await call.gateway.cluster.drain(node, call.body.mode, deadline_ms)
    if call.body.evacuate:
        call.gateway.evacuations.start(node)
    return Reply(await _with_warning(call), revision=revision)


@ROUTES.add(
    "POST",
    "/nodes/{id}/adopt",
    "admin",
    "Adopt a worker after a restore",
    returns=NodeView,
    errors=("conflict",),
)
async def adopt_node(call: Call[AdoptQuery, None]) -> Reply:
    """Let a worker from before a restore follow this cluster. It connects by itself."""
    revision = await call.gateway.cluster.adopt(node_in_path(call).id, insists=call.query.force)
    return Reply(node_in_path(call), revision=revision)


@ROUTES.add("POST", "/cluster/release", "admin", "End the hold after a restore", status=204)
async def release_cluster(call: Call[ChangeQuery, None]) -> Reply:
    """End the hold of a restored cluster, without waiting for its workers."""
    return Reply(revision=await call.gateway.cluster.release())


@ROUTES.add("POST", "/nodes/{id}/cordon", "write", "Cordon a node", returns=NodeView)
async def cordon_node(call: Call[ChangeQuery, None]) -> Reply:
    """Stop scheduling new jobs on a node. Its running jobs continue."""
    revision = await call.gateway.cluster.cordon(node_in_path(call).id)
    return Reply(await _with_warning(call), revision=revision)


@ROUTES.add("POST", "/nodes/{id}/uncordon", "write", "Uncordon a node", returns=NodeView)
async def uncordon_node(call: Call[ChangeQuery, None]) -> Reply:
    """Resume scheduling jobs on a cordoned or drained node."""
    revision = await call.gateway.cluster.uncordon(node_in_path(call).id)
    return Reply(node_in_path(call), revision=revision)


async def _with_warning(call: Call[Any, Any]) -> NodeView:
    node = node_in_path(call)
    return msgspec.structs.replace(node, warning=await staying_warning(call.gateway.view, node.id))


def node_in_path(call: Call[Any, Any]) -> NodeView:
    """Return the node that a request names. Raises NotFound."""
    return call.gateway.cluster.find_node(call.path("id"))
