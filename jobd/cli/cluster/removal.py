"""Remove a node: ask about the data that only it has, and wait for its attempts to be given up."""

from __future__ import annotations

from typing import Final

import click

from actors.errors import Conflict
from jobd.cli.base.output import is_attended, note
from jobd.cli.base.session import Session
from jobd.cli.cluster.draining import await_drain, is_draining
from jobd.cli.cluster.sole_copies import note_sole_copies
from jobd.client.endpoints import Ops

_DRAIN_S: Final = 150.0  # outlasts the default of `node_lost.wait`


def remove_node(session: Session, node_id: str, *, asks: bool = True) -> None:
    """Remove a node that is down, or demote a voter that is up. Raises JobdError."""
    node = session.client.find(Ops.get_node(node_id))
    is_down = False
    if node is not None and (is_down := node["state"] != "up"):
        found = session.client.call(Ops.get_sole_copies(node_id))
        if note_sole_copies(node["name"], found) and asks and is_attended():
            click.confirm("Remove the node and lose this data?", abort=True, err=True)
    try:
        session.client.call(Ops.remove_member(node_id))
    except Conflict:
        if not (is_down and _has_drained(session, node_id)):
            raise
        session.client.call(Ops.remove_member(node_id))


def _has_drained(session: Session, node_id: str) -> bool:
    """Wait for the drain that a removal has begun, and return whether it is complete."""
    node = session.client.persist(Ops.get_node(node_id))
    if is_draining(node):
        note(f"node {node['name']} may still be running; waiting until its attempts are given up")
        node = await_drain(session, node, _DRAIN_S)
    return bool(node["drain"]) and not is_draining(node)
