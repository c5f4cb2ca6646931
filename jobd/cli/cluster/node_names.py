"""Resolve the name of a node on the command line."""

from __future__ import annotations

from actors.errors import InvalidInput
from actors.model.node_reference import meant_node
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops


def node_id(session: Session, reference: str, *, of_any: bool = False) -> str:
    """Return the id that an id, a short id or a name stands for."""
    return known_node_id(session, reference, of_any=of_any) or reference


def known_node_id(session: Session, reference: str, *, of_any: bool = False) -> str | None:
    """Like `node_id`, but return None if the cluster lists no such node."""
    listed = session.client.call(Ops.list_nodes())["items"]
    nodes = [(item["id"], item["name"], item["state"]) for item in listed]
    try:
        meant = meant_node(reference, nodes, of_any=of_any)
    except InvalidInput as error:
        raise Failure(error.message, remedy=error.remedy, exit_code=USAGE) from None
    return meant if any(item["id"] == meant for item in listed) else None
