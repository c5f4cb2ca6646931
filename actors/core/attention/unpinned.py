"""Ask the user where a definition belongs: on saving, and in the list of what needs attention."""

from __future__ import annotations

from collections.abc import Sequence

from actors.core.attention.item import Item
from actors.core.cluster.node_names import name_of
from actors.core.job.apps.deployed import code_of
from actors.core.job.usual_node.nodes import current_node, usual_of
from actors.core.places.parts import sign_of_definition
from actors.core.places.where import Place, pinnable_nodes, places_of
from actors.core.python.app_name import APP
from actors.core.store.view import View
from actors.core.text.placement_advice import Syntax, placement_advice
from actors.model import keys
from actors.model.notice import Notice
from actors.model.unpinned import Unpinned
from actors.model.usual_node import UsualNode


def find_unpinned(view: View, subject: str) -> Unpinned | None:
    """Describe a stored definition that may run on the wrong machine, so that you should act."""
    if view.count("node") < 2:
        return None
    places = places_of(view, subject)
    if misfit := _misfit(view, subject, places):
        return misfit
    name, usual = keys.last(subject), usual_of(view, subject) or UsualNode()
    sign, node = sign_of_definition(view, subject), current_node(view, usual)
    nodes = pinnable_nodes(place for place in places if place.part.sign)
    if not sign or len(nodes) < 2 or (node and not usual.doubt):
        return None
    if node:
        nodes, fate = [node], f"{usual.doubt}, {usual.name}"
    elif usual.rivals:
        past = "has had the choice of" if _is_consumer(view, subject) else "has succeeded on"
        fate = f"{past} several nodes ({_names(view, usual.rivals)}), so it runs on any node"
        nodes.sort(key=lambda node: node not in usual.rivals)
    else:
        fate = f"may have its first run on any node ({_names(view, nodes)})"
    problem = f"{name} names {sign}, but {fate}"
    return Unpinned(problem, keys.kind(subject), name_of(view, nodes[0]), is_example=True)


def advice_for(view: View, subject: str) -> Notice | None:
    """Return the warning about a stored definition's placement, if it needs one."""
    unpinned = find_unpinned(view, subject)
    return placement_advice(unpinned, syntax_of(view, subject)) if unpinned else None


def syntax_of(view: View, subject: str) -> Syntax:
    """Return the syntax of the code that owns a definition, or else that of a spec file."""
    name = keys.last(subject)
    if keys.is_under(subject, keys.APPS) and (app := view.get(subject)):
        has_tasks = any(function.task for function in code_of(view, app.record).functions.values())
        return "mapping" if has_tasks else "decorator"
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


def _misfit(view: View, subject: str, places: list[Place]) -> Unpinned | None:
    """Describe the first part that must leave its usual node, with an alert, for another node."""
    for part, nodes, usual in places:
        if usual is None or usual.node in nodes or not nodes:
            continue
        name, kind = keys.last(subject), keys.kind(subject)
        if part.name:
            name = f"{'the step ' if part.is_step else ''}{part.name} of {name}"
            kind = "step" if part.is_step else "function"  # a pin for all would move the others
        problem = f"{name} doesn't fit on its usual node {usual.name}, so each run will move"
        return Unpinned(problem, kind, name_of(view, nodes[0]), is_example=len(nodes) > 1)
    return None


def _is_consumer(view: View, subject: str) -> bool:
    entry = view.get(subject)
    return entry is not None and getattr(entry.record, "stream", None) is not None


def _names(view: View, nodes: Sequence[str]) -> str:
    names = ", ".join(name_of(view, node) for node in nodes[:5])
    return f"{names}, …" if nodes[5:] else names
