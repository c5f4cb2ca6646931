"""Gather the work that stays on a node which was once alone, in turns of the event loop."""

from __future__ import annotations

from actors.core.attention.item import Item
from actors.core.attention.staying import lone_node_keeping, reminder, staying_text
from actors.core.store.view import View, walk
from actors.model import keys
from jobd.api.base.pacing import paced


async def reminders(view: View, from_ms: int) -> list[Item]:
    """Return an item for the work that has stayed, if a second node has joined since a time."""
    staying = await _staying(view, joined_from_ms=max(from_ms, 0) + 1)
    return [reminder(view, node, list(work), max(work.values())) for node, work in staying.items()]


async def staying_warning(view: View, node: str) -> str | None:
    """Return the warning for a node that takes no jobs, if work is going to wait for it."""
    work = (await _staying(view, joined_from_ms=0)).get(node)
    return staying_text(view, node, list(work)) if work else None


async def _staying(view: View, *, joined_from_ms: int) -> dict[str, dict[str, int]]:
    """Return each node's definitions and apps, with the time at which the second node joined."""
    staying: dict[str, dict[str, int]] = {}
    async for key, entry in paced(walk(view, keys.USUAL_NODES)):
        subject, usual = key.removeprefix(keys.USUAL_NODES), entry.record
        if usual.joined_ms >= joined_from_ms and (node := lone_node_keeping(view, subject, usual)):
            staying.setdefault(node, {})[subject] = usual.joined_ms
    return staying
