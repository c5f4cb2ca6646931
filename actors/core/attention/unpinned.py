"""Ask the user where a definition belongs: on saving, and in the list of what needs attention."""

from __future__ import annotations

from actors.core.attention.item import Item
from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of
from actors.core.health.usual_nodes import sign_of_definition
from actors.core.job.usual_node.nodes import usual_of
from actors.core.python.app_name import APP
from actors.core.store.view import View
from actors.core.text.placement_advice import Syntax, placement_advice
from actors.model import keys
from actors.model.notice import Notice
from actors.model.unpinned import Unpinned
from actors.model.usual_node import UsualNode


def find_unpinned(view: View, subject: str, sign: str) -> Unpinned | None:
    """Describe a definition with this sign of its machine, if it could run on another."""
    if not sign or view.count("node") < 2:
        return None
    usual = usual_of(view, subject) or UsualNode()
    if is_member(view, usual.node):
        nodes = [usual.node]
        fate = f"runs on another node if {usual.name} is unavailable"
    elif usual.rivals:
        nodes = list(usual.rivals)
        past = "has had the choice of" if _is_consumer(view, subject) else "has succeeded on"
        fate = f"{past} several nodes ({_names(view, nodes)}), so it runs on any node"
    else:
        nodes = [keys.last(key) for key, _ in view.scan(keys.NODES)]
        fate = f"may have its first run on any node ({_names(view, nodes)})"
    problem = f"{keys.last(subject)} names {sign}, but {fate}"
    node = name_of(view, nodes[0])
    return Unpinned(problem, keys.kind(subject), node, is_example=len(nodes) > 1)


def advice_for(view: View, subject: str) -> Notice | None:
    """Return the warning about a stored definition's placement, if it needs one."""
    unpinned = find_unpinned(view, subject, sign_of_definition(view, subject))
    return placement_advice(unpinned, syntax_of(view, subject)) if unpinned else None


def syntax_of(view: View, subject: str) -> Syntax:
    """Return the syntax of the code that owns a definition, or else that of a spec file."""
    name = keys.last(subject)
    template = view.get(keys.template(name))
    if template is None or keys.kind(subject) not in ("schedule", "trigger"):
        return "yaml"
    if view.get(keys.registration(name)):
        return "javascript"
    spec = template.record
    if spec.app_call is not None:
        return "decorator"
    if APP not in spec.labels:
        return "yaml"
    return "decorator" if spec.type == "python" else "mapping"


def placement_item(view: View, subject: str, usual: UsualNode, from_ms: int) -> Item | None:
    """Return an item for a recent or lasting move, or for a definition that needs a placement."""
    if usual.is_retired:
        return None
    name, move = keys.last(subject), usual.move
    if move is not None and (usual.node in usual.absent or move.at_ms > from_ms):
        return Item(subject, name, "ran elsewhere", move.detail, move.at_ms, "warning", move.work)
    if not usual.rivals and usual.joined_ms <= max(from_ms, 0):
        return None
    if advice := advice_for(view, subject):
        return Item(subject, name, "isn't pinned", advice.message, usual.joined_ms, "warning")
    return None


def _is_consumer(view: View, subject: str) -> bool:
    entry = view.get(subject)
    return entry is not None and getattr(entry.record, "stream", None) is not None


def _names(view: View, nodes: list[str]) -> str:
    names = ", ".join(name_of(view, node) for node in nodes[:5])
    return f"{names}, …" if nodes[5:] else names
