"""Take paused definitions off the list, because a pause is how you deal with their problems."""

from __future__ import annotations

from actors.core.attention.item import Item
from actors.core.health.subjects import pause_revision
from actors.core.store.view import View
from actors.model import keys


def is_paused(view: View, item: Item) -> bool:
    """Return whether an item is about a paused definition."""
    return pause_revision(view, item.subject) > 0


def is_settled_by_pause(view: View, failure: Item) -> bool:
    """Return whether a past failure came before a pause. Paused work can still run by hand."""
    paused_at = pause_revision(view, failure.subject)
    if (work := view.get(failure.work)) is not None:
        return work.revision < paused_at
    health = view.get(keys.health(failure.subject))
    return (health.record.counted if health else 0) < paused_at
