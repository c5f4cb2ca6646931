"""List the saved work that waits for its node, or is going to."""

from __future__ import annotations

from typing import Final

from actors import limits
from actors.core.attention.item import Item
from actors.core.cluster.adoption import is_member
from actors.core.health.assess import schedule_of
from actors.core.health.node_waits import NodeWait
from actors.core.job.usual_node.nodes import current
from actors.core.job.usual_node.ties import app_key_of
from actors.core.places.parts import template_of
from actors.core.places.syntax import syntax_of
from actors.core.places.where import places_of
from actors.core.store.view import View
from actors.core.text.amounts import count, first_few
from actors.core.text.placement_advice import NO_FAILOVER, NODE_REMOVED, spread_advice
from actors.model import keys
from actors.model.saved_place import SavedPlace

_NAMED: Final = 20


def wait_item(view: View, wait: NodeWait) -> Item:
    """Return the item for a wait that is too short for an alert."""
    subject, since_ms = wait.tie.subject, wait.work.record.since_ms
    detail = f"{_skipped(view, subject, since_ms)}{wait.cause(view)}. {wait.remedy(view)}"
    name = keys.last(subject)
    return Item(subject, name, "is waiting", detail, since_ms, "warning", wait.work.key)


def homes_with_alternative(view: View, subject: str) -> set[str]:
    """Return the nodes that work waits for, although others could run it."""
    template = template_of(view, subject)
    if template is not None and view.get(app_key_of(template)):
        return set()  # an app stands for its classes and schedules
    return {place.home for place in places_of(view, subject) if place.could_move}


def is_newly_upgraded(place: SavedPlace, now_ms: int) -> bool:
    """Return whether `status` still has to mention that work no longer fails over."""
    return bool(place.upgraded_ms) and now_ms < place.upgraded_ms + limits.NO_FAILOVER_S * 1000


def no_failover_item(view: View, subjects: list[str]) -> Item:
    """Return the one item for the work that an earlier release would have moved."""
    detail = f"since the upgrade, this work waits for its node: {staying_text(view, subjects)}"
    return Item("definition/nodes", "nodes", NO_FAILOVER, detail, level="warning")


def removed_homes(view: View, subject: str, place: SavedPlace) -> set[str]:
    """Return the names of the removed nodes for which work would wait."""
    if all(is_member(view, current(view, node)) for node, _ in place.groups if node.id):
        return set()
    homes = (place.home for place in places_of(view, subject))
    return {home for home in homes if home and not is_member(view, home)}


def removed_node_item(view: View, name: str, subjects: list[str]) -> Item:
    """Return the one item for the work of a removed node, before any of its jobs has to wait."""
    detail = f"this work runs only on the removed node {name}, until you pin it to another: "
    detail += staying_text(view, subjects)
    return Item(f"definition/{name}", name, NODE_REMOVED, detail, level="warning")


def staying_text(view: View, subjects: list[str]) -> str:
    """List saved work, and say how to let it run on any node."""
    advice = spread_advice((keys.kind(key), syntax_of(view, key)) for key in subjects)
    return f"{first_few(sorted(map(keys.last, subjects)), _NAMED)}. {advice}"


def _skipped(view: View, subject: str, since_ms: int) -> str:
    """Begin the text with the skipped runs, because a terminal cuts off its end."""
    schedule = schedule_of(view, subject)
    recent = schedule.recent if schedule else ()
    fires = [each for each in recent if each.outcome == "skipped_overlap" and each.at_ms > since_ms]
    if not fires:
        return ""
    runs = sum(max(each.count, 1) for each in fires)
    at_least = "at least " if len(fires) == len(recent) else ""
    return f"it has skipped {at_least}{count(runs, 'run')}; "
