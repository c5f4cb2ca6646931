"""Say whose an item on a disk is, and how or when its space becomes free."""

from __future__ import annotations

import math
from typing import Final

from actors.core.disk.disk_users import DiskItem
from actors.core.disk.workspace_paths import how_to_free
from actors.core.job.files.workspace import workspace_of
from actors.core.store.view import View
from actors.core.text.amounts import count
from actors.core.text.sizes import size_text
from actors.model.ids import short_id

_SUMS: Final = {
    ("files", "needed"): "Datasets and the other files of jobs",
    ("files", "spare"): "Spare copies and unused files",
    ("files", "unused"): "Recent files that nothing uses",
    ("logs", "jobs"): "The logs of all jobs",
}


def item_name(view: View, item: DiskItem) -> str:
    """Return a workspace's folder, or what an item sums up. Other items get an empty string."""
    if item.kind == "workspace" and (workspace := workspace_of(view, item.name)):
        return workspace.folder or f"Workspace {short_id(item.name)}"
    if item.kind == "data":
        return f"The node's own data ({item.name})"
    return _SUMS.get((item.kind, item.name), "")


def freeing_advice(item: DiskItem, now_ms: int) -> str:
    """Return a sentence about an item that no prune deletes now, or an empty string."""
    if item.usage:
        return how_to_free(item.usage)
    if not item.spare_ms:
        return ""
    minutes = max(1, math.ceil((item.spare_ms - now_ms) / 60_000))
    return (
        f"{size_text(item.size_bytes)} of files that nothing uses are too recent to delete; in "
        f"about {count(minutes, 'minute')}, you can prune them, and the node deletes them if it "
        "needs their room"
    )
