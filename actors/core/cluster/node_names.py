"""Node names for messages. Decisions and links know nodes only by id, but operators use names."""

from __future__ import annotations

import re
from typing import Final

from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.ids import ID_RE
from actors.model.node import NodeRecord
from actors.model.session import Session

# An id after a slash is part of an address, and one in parentheses already follows its name.
_BARE_ID: Final = re.compile(rf"(?<![\w/(]){ID_RE.pattern}\b")


def name_of(view: View, node: str) -> str:
    """Return a node's name, or its id if it has no known name."""
    entry: Entry[NodeRecord | Session] | None
    entry = view.get(keys.node(node)) or view.get(keys.session(node))
    return (entry.record.name if entry is not None else "") or node


def id_of(view: View, node: str) -> str:
    """Return the id of the node with this id or name, or ""."""
    nodes = ((keys.last(key), entry.record.name) for key, entry in view.scan(keys.NODES))
    return next((node_id for node_id, name in nodes if node in (node_id, name)), "")


def is_known(view: View, node: str) -> bool:
    """Return whether the cluster has a node with this id or name."""
    return bool(id_of(view, node))


def with_node_names(view: View, text: str) -> str:
    """Return a text with each node's id replaced by its name. The first mention keeps the id."""
    mentioned: set[str] = set()

    def named(match: re.Match[str]) -> str:
        node = match[0]
        name = name_of(view, node)
        if name != node and node not in mentioned:
            name = f"{name} ({node})"
        mentioned.add(node)
        return name

    return _BARE_ID.sub(named, text)
