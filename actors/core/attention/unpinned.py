"""Ask the user where a definition belongs: on saving, and in the list of what needs attention."""

from __future__ import annotations

from actors.core.attention.item import Item
from actors.core.cluster.node_names import name_of
from actors.core.health.usual_nodes import sign_of_definition
from actors.core.job.checkpoint_wait import is_member
from actors.core.job.usual_node.nodes import usual_of
from actors.core.store.view import View
from actors.model import keys
from actors.model.usual_node import UsualNode


def placement_advice(view: View, subject: str, sign: str) -> str:
    """Return the warning for a definition with this sign of its machine, or "" if it needs none."""
    if not sign or view.count("node") < 2:
        return ""
    usual = usual_of(view, subject) or UsualNode()
    if is_member(view, usual.node):
        nodes = [usual.node]
        fate = f"runs on another node if {usual.name} is unavailable"
    elif usual.rivals:
        nodes = list(usual.rivals)
        fate = f"has succeeded on several nodes ({_names(view, nodes)}), so it runs on any node"
    else:
        nodes = [keys.last(key) for key, _ in view.scan(keys.NODES)]
        fate = f"may have its first run on any node ({_names(view, nodes)})"
    pin = f"`placement: {{node: {name_of(view, nodes[0])}}}`"
    if len(nodes) > 1:
        pin = f"a line like {pin}"
    if subject.startswith(keys.PIPELINES):
        pin += " to its steps or its `defaults`"
    return (
        f"{keys.last(subject)} names {sign}, but {fate}. To pin it, add {pin}. "
        "To allow any node, add `placement: {spread: true}`"
    )


def placement_item(view: View, subject: str, usual: UsualNode, from_ms: int) -> Item | None:
    """Return an item for a recent or lasting move, or for a definition that needs a placement."""
    if usual.is_retired:
        return None
    name, move = keys.last(subject), usual.move
    if move is not None and (usual.node in usual.absent or move.at_ms > from_ms):
        return Item(subject, name, "ran elsewhere", move.detail, move.at_ms, "warning", move.work)
    if not usual.rivals and usual.joined_ms <= max(from_ms, 0):
        return None
    if advice := placement_advice(view, subject, sign_of_definition(view, subject)):
        return Item(subject, name, "isn't pinned", advice, usual.joined_ms, "warning")
    return None


def _names(view: View, nodes: list[str]) -> str:
    names = ", ".join(name_of(view, node) for node in nodes[:5])
    return f"{names}, …" if nodes[5:] else names
