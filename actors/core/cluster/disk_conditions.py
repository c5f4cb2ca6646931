"""The conditions that a node reports about its disks."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from itertools import takewhile
from typing import Final

from actors import limits
from actors.core.cluster.heartbeat import DISK_LOW, DISK_SHORT, DISK_STAYS_LOW
from actors.core.disk.disk_users import DiskItem, Disks
from actors.core.disk.workspace_paths import WorkspaceUsage, how_to_free
from actors.core.placement import DISK_FULL, ENGINE_DISK_FULL
from actors.core.text.sizes import size_text

_NAMED: Final = 3  # overdue results


def disk_conditions(disks: Disks, node: str) -> dict[str, str]:
    """Return the conditions of the node with this name, each with its message."""
    found: dict[str, str] = {}
    for disk, which, full, work in (
        (disks.data, "its disk", DISK_FULL, "jobs"),
        (disks.engine, "its container engine's disk", ENGINE_DISK_FULL, "containers"),
    ):
        if disk is None:
            continue
        place = f"the Windows drive that holds {which}" if disk.is_windows_drive else which
        fact = f"{place} has {size_text(disk.free_bytes)} free"
        floor = size_text(disk.floor_bytes)
        message = partial(_message, node, disks.workspaces if disk is disks.data else ())
        if disk.lacks_inodes:
            found[full] = message(f"{which} has too few free inodes to start {work}")
        elif disk.is_full:
            found[full] = message(f"{fact} and needs more than {floor} to start {work}")
        elif disk.excess_bytes:
            low = f"{fact}, and no {work} will start below {floor}"
            found.setdefault(DISK_LOW, _message(node, (), low) if disks.stays_low else message(low))
            if disks.stays_low:
                found.setdefault(DISK_STAYS_LOW, message(f"{fact}, and cleaning can't free enough"))
        if disks.deletable is not None and disk.spare_bytes <= 0:
            short = f"{fact}, which leaves no room for files"
            found.setdefault(DISK_SHORT, message(short + _what_to_delete(disks.deletable)))
    if disks.refused_bytes and disks.has_room:  # a short disk has its own message
        size = size_text(disks.refused_bytes)
        refused = f"it has refused {size} of files, for which it can't make room"
        found[DISK_SHORT] = _message(node, disks.workspaces, refused)
    return found


def _what_to_delete(items: Sequence[DiskItem]) -> str:
    """A workspace has a sentence of its own, for which the list makes room."""
    if not items:
        return "; free some space"
    larger = list(takewhile(lambda item: item.usage is None, items))
    return f"; you could delete {', '.join(map(_described, larger))}" if larger else ""


def _message(node: str, workspaces: Sequence[WorkspaceUsage], fact: str) -> str:
    """Add as much about the largest workspace as fits into an alert."""
    ending = f"; see `jobctl node disk {node}`"
    if not workspaces:
        return fact + ending
    largest = max(workspaces, key=lambda workspace: workspace.size_bytes)
    total = size_text(sum(workspace.size_bytes for workspace in workspaces))
    share = f"; workspaces take {total}" if len(workspaces) > 1 else ""
    for named in range(len(largest.largest), -1, -1):
        text = f"{fact}{share}; {how_to_free(largest, named)}{ending}"
        if len(text) <= limits.HEALTH_DETAIL_CHARS:
            return text
    return f"{fact}; workspaces take {total}{ending}"


def overdue_text(items: Sequence[DiskItem]) -> str:
    """Describe a node's overdue results, which are sorted by size. Return "" if there are none."""
    if not items:
        return ""
    size = size_text(sum(item.size_bytes for item in items))
    return f"they take {size}, and the largest are {', '.join(map(_described, items[:_NAMED]))}"


def _described(item: DiskItem) -> str:
    size = size_text(item.size_bytes)
    if item.result is not None:
        return f"the {item.kind} of {item.result.name} ({size})"
    if item.job_name:
        return f"the {item.kind} of {item.job_name} (job {item.name}, {size})"
    if item.kind == "files":
        return f"jobs and datasets that have files ({size})"
    return f"{item.kind} {item.name} ({size})"
