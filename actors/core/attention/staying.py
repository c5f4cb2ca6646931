"""List the work that stays on a node which was once alone: after a join, and when you cordon it."""

from __future__ import annotations

from typing import Final

from actors import limits
from actors.core.attention.item import Item
from actors.core.attention.unpinned import syntax_of
from actors.core.cluster.node_names import name_of
from actors.core.places.lone_node import record_of_app
from actors.core.places.where import places_of
from actors.core.store.view import View
from actors.core.text.amounts import first_few, span
from actors.core.text.placement_advice import KEEPS_ITS_WORK, spread_advice
from actors.model import keys
from actors.model.usual_node import UsualNode

_NAMED: Final = 20


def lone_node_keeping(view: View, subject: str, usual: UsualNode) -> str:
    """Return the node that keeps work because it was alone, if another node could run it, or ""."""
    if not usual.was_alone or view.count("node") < 2:
        return ""
    app = record_of_app(view, subject)
    if app is not None and app.holds_all:
        return ""  # the app stands for its classes and schedules
    homes = (place.home for place in places_of(view, subject) if len(place.nodes) > 1)
    return next(filter(None, homes), "")


def reminder(view: View, node: str, subjects: list[str], joined_ms: int) -> Item:
    """Return the one item for all the work that has stayed when a second node joined."""
    detail = staying_text(view, node, subjects)
    return Item(keys.node(node), name_of(view, node), KEEPS_ITS_WORK, detail, joined_ms, "warning")


def staying_text(view: View, node: str, subjects: list[str]) -> str:
    """Say which work stays on a node, how long it waits for that node, and how to spread it."""
    name, names = name_of(view, node), sorted(_named(view, subject) for subject in subjects)
    listed = first_few(names, _NAMED)
    has_apps = any(subject.startswith(keys.APPS) for subject in subjects)
    wait = wait_sentence(name, "calls and jobs" if has_apps else "jobs")
    advice = spread_advice((keys.kind(key), syntax_of(view, key)) for key in subjects)
    return f"the work that you saved while {name} was alone stays there: {listed}. {wait}. {advice}"


def _named(view: View, subject: str) -> str:
    """An earlier release may have kept only the commands of a pipeline."""
    places = places_of(view, subject)
    is_partial = any(place.part.may_stay and not place.home and place.nodes[1:] for place in places)
    return keys.last(subject) + (" (in part)" if is_partial else "")


def wait_sentence(node_name: str, work: str) -> str:
    """Say how long such work waits before it runs elsewhere."""
    wait = span(limits.USUAL_NODE_WAIT_S)
    return f"If {node_name} is away, drained or cordoned, {work} wait {wait} for it"
