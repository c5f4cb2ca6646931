"""Gather the saved work that waits for a node instead of moving, in turns of the event loop."""

from __future__ import annotations

from collections import defaultdict

from actors.core.attention.item import Item
from actors.core.attention.usual_waits import (
    homes_with_alternative,
    is_newly_upgraded,
    no_failover_item,
    removed_homes,
    removed_node_item,
    staying_text,
)
from actors.core.cluster.node_names import name_of
from actors.core.store.view import View, walk
from actors.model import keys
from jobd.api.base.pacing import paced


async def place_items(view: View, now_ms: int) -> list[Item]:
    """List the work of removed nodes, and the work that has just stopped failing over."""
    upgraded, stranded = [], defaultdict[str, list[str]](list)
    async for key, entry in paced(walk(view, keys.PLACES)):
        subject = key.removeprefix(keys.PLACES)
        for name in removed_homes(view, subject, entry.record):
            stranded[name].append(subject)
        if is_newly_upgraded(entry.record, now_ms) and homes_with_alternative(view, subject):
            upgraded.append(subject)
    items = [removed_node_item(view, name, subjects) for name, subjects in stranded.items()]
    return [*items, no_failover_item(view, upgraded)] if upgraded else items


async def staying_warning(view: View, node: str) -> str | None:
    """Return the warning for a node that takes no jobs, if work is going to wait for it."""
    subjects = [
        subject
        async for key, _ in paced(walk(view, keys.PLACES))
        if node in homes_with_alternative(view, subject := key.removeprefix(keys.PLACES))
    ]
    if not subjects:
        return None
    return f"this work waits for {name_of(view, node)}: {staying_text(view, subjects)}"
