"""The owner's switch: while a node's GPUs are paused, they yield, and usually evict their jobs.

The pause is part of the node's record, so it survives restarts and needs no measurement.
"""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Final

import msgspec

from actors.core.store.view import View
from actors.model import keys
from actors.model.gpu import Card

UNTIL_RESUMED: Final = 2**62


def paused_until_ms(view: View, node: str, now_ms: int) -> int:
    """Return when the pause of a node's GPUs ends, or 0 if they aren't paused."""
    entry = view.get(keys.node(node))
    until_ms = entry.record.gpus_paused_until_ms if entry is not None else 0
    return until_ms if until_ms > now_ms else 0


def paused(card: Card, until_ms: int, *, evicts: bool = True) -> Card:
    """Return a GPU as it appears during a pause that ends at `until_ms`; 0 means no pause."""
    if not until_ms or card.state == "lost":
        return card
    end = "`jobctl gpu resume`"
    if until_ms != UNTIL_RESUMED:
        end = f"{datetime.fromtimestamp(until_ms // 1000, UTC):%Y-%m-%d %H:%M} UTC"
    reason = f"paused until {end}"
    return msgspec.structs.replace(
        card, state="yielding", reason=reason, evicts=evicts or card.evicts
    )
