"""Read the node of a part of saved work, for schedulers and users alike."""

from __future__ import annotations

from actors.core.cluster.node_state import is_alone
from actors.core.job.usual_node.nodes import current
from actors.core.job.usual_node.part import Part
from actors.core.store.view import View
from actors.model import keys
from actors.model.saved_place import ANY_NODE, FIRST_NODE, SavedPlace, WorkNode
from actors.model.usual_node import UsualNode


def node_of_part(view: View, subject: str, part: Part) -> WorkNode:
    """Return where a part of a definition or an app runs, unless it has a placement."""
    if entry := view.get(keys.place(subject)):
        return _of_saved_part(view, entry.record, part)
    earlier = view.get(keys.usual_node(subject))
    return _of_earlier_release(view, earlier.record, part) if earlier else ANY_NODE


def is_placed(view: View, subject: str, part: Part) -> bool:
    """Return whether you have pinned or spread a part, which holds for its earlier jobs too."""
    entry = view.get(keys.place(subject))
    return entry is not None and part.mark in entry.record.placed


def holds_all(view: View, subject: str) -> bool:
    """Return whether work was saved on a lone node, so that its children stay there too."""
    if entry := view.get(keys.place(subject)):
        return entry.record.holds_all
    earlier = view.get(keys.usual_node(subject))
    return earlier is not None and earlier.record.holds_all


def _of_saved_part(view: View, place: SavedPlace, part: Part) -> WorkNode:
    """An ordinary step that has yet to get its node joins the other steps as soon as it fits."""
    node = place.node_of(part.mark) or _of_unknown_part(view, place, part)
    joins = node.is_open and place.main.id and not part.is_special
    return place.main if joins and part.fits(view, current(view, place.main)) else node


def _of_unknown_part(view: View, place: SavedPlace, part: Part) -> WorkNode:
    """No saving sees a child job, or the steps and functions of other versions."""
    belongs = place.holds_all or part.sign or (part.is_step and not part.is_many)
    if not (place.main.id and belongs and part.sees_machine):
        return ANY_NODE
    has_no_choice = is_alone(view) and not part.is_special  # spares each call of a map the check
    return place.main if has_no_choice or part.fits(view, current(view, place.main)) else ANY_NODE


def _of_earlier_release(view: View, usual: UsualNode, part: Part) -> WorkNode:
    """A usual node held all work of a lone node, or else the signs and the commands beside them."""
    has_sign = bool(part.sign) and not part.is_many
    is_command = part.type == "command" and not (part.is_many or part.is_consumer)
    if usual.rivals or not (usual.holds_all or has_sign or is_command):
        return ANY_NODE
    node = WorkNode(usual.node, usual.name)
    if usual.node and (part.mark in usual.fitted or part.fits(view, current(view, node))):
        return node
    return FIRST_NODE if has_sign else ANY_NODE
