"""Decide which node a user means by an id, a name or a short id. Nodes and clients share this."""

from __future__ import annotations

from collections.abc import Iterable

from actors.errors import InvalidInput
from actors.model.ids import short_id


def meant_node(
    reference: str, nodes: Iterable[tuple[str, str, str]], *, of_any: bool = False
) -> str:
    """Return the id of one of these (id, name, state), or else the reference itself.

    A machine that came back empty shares its name with a lost node, and the name means the node
    that is up. For a request that ends a node, pass `of_any`, because it may mean either.
    Raises InvalidInput if several nodes remain.
    """
    known = list(nodes)
    if any(node == reference for node, _, _ in known):
        return reference
    states = {node: state for node, name, state in known if name == reference}
    up = [] if of_any else [node for node, state in states.items() if state == "up"]
    found = up or list(states) or [node for node, _, _ in known if short_id(node) == reference]
    if len(found) > 1:
        raise InvalidInput(
            f"{len(found)} nodes are named {reference!r}",
            remedy="Use the node's id; `jobctl node list` shows the ids.",
        )
    return found[0] if found else reference
