"""The conditions that a node reports about its disks."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from actors.core.cluster.heartbeat import DISK_LOW, DISK_SHORT
from actors.core.placement import DISK_FULL, ENGINE_DISK_FULL
from actors.core.storage.disk_users import DiskItem, Disks
from actors.core.text.sizes import size_text
from actors.model.workspace import Workspace

_NAMED: Final = 3  # overdue results


def disk_conditions(
    disks: Disks, node: str, workspaces: Sequence[Workspace] = ()
) -> dict[str, str]:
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
        if disk.lacks_inodes:
            found[full] = f"{which} has too few free inodes to start {work}"
        elif disk.is_full:
            found[full] = f"{fact} and needs more than {floor} to start {work}"
        elif disk.excess_bytes:
            found.setdefault(DISK_LOW, f"{fact}, and no {work} will start below {floor}")
        if disks.deletable is not None and disk.spare_bytes <= 0:
            items = ", ".join(map(_described, disks.deletable))
            advice = f"you could delete {items}" if items else "free some space"
            found.setdefault(DISK_SHORT, f"{fact}, which leaves no room for files; {advice}")
    if disks.refused_bytes and disks.has_room:  # a short disk has its own message
        size = size_text(disks.refused_bytes)
        found[DISK_SHORT] = f"it has refused {size} of files, for which it can't make room"
    share = _share_of(workspaces)
    return {name: f"{text}{share}; see `jobctl node disk {node}`" for name, text in found.items()}


def _share_of(workspaces: Sequence[Workspace]) -> str:
    total_bytes = sum(workspace.size_bytes for workspace in workspaces)
    if not total_bytes:
        return ""
    share = f"; workspaces take {size_text(total_bytes)}"
    largest = max(workspaces, key=lambda workspace: workspace.size_bytes)
    if not largest.folder:  # a restore has forgotten it
        return share
    return f"{share}, and the largest is that of {largest.folder} ({size_text(largest.size_bytes)})"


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
