"""Gather the saved work that waits for a node instead of moving, in turns of the event loop."""

from __future__ import annotations

from actors.core.attention.item import Item
from actors.core.attention.usual_waits import (
    homes_with_alternative,
    is_newly_upgraded,
    no_failover_item,
    staying_text,
)
from actors.core.cluster.node_names import name_of
from actors.core.store.view import View, walk
from actors.model import keys
from jobd.api.base.pacing import paced


async def without_failover(view: View, now_ms: int) -> list[Item]:
    """Return an item for the work that has stopped failing over at a recent upgrade."""
    subjects = [
        subject
        async for key, entry in paced(walk(view, keys.PLACES))
        if is_newly_upgraded(entry.record, now_ms)
        and homes_with_alternative(view, subject := key.removeprefix(keys.PLACES))
    ]
    return [no_failover_item(view, subjects)] if subjects else []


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
