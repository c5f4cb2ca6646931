"""Whether a node is there, and whether it takes new work."""

from __future__ import annotations

from actors.core.store.view import View
from actors.model import keys


def is_up(view: View, node: str) -> bool:
    """Return whether a node has an open session."""
    session = view.get(keys.session(node))
    return session is not None and session.record.state == "up"


def cordoned(view: View, node: str) -> bool:
    """Return whether a node takes no new work, by its record."""
    entry = view.get(keys.node(node))
    return entry is not None and entry.record.cordoned
