"""Decide which items a node deletes to free space, by itself or at an admin's request."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors import limits
from actors.core.storage.disk_users import DiskItem, Disks
from actors.core.text.image_names import short_name

CLEANING_ORDER: Final = ("tree", "files", "environment", "image", "folder", "logs")


def in_cleaning_order(items: Iterable[DiskItem]) -> list[DiskItem]:
    """Return the items that the node may delete by itself: by kind, and then the oldest first."""
    free = (e for e in items if (e.is_spare or e.is_expendable) and not e.kept_for)
    return sorted(
        (item for item in free if item.kind in CLEANING_ORDER),
        key=lambda item: (CLEANING_ORDER.index(item.kind), item.used_ms),
    )


def next_deletion(
    items: Iterable[DiskItem], disks: Disks, now_ms: int
) -> tuple[DiskItem, int] | None:
    """Return the first of some ordered items that has to go now, and how many bytes are wanted.

    An item that was just used stays while its disk has room for files, so that a series of jobs
    doesn't pull the same image each time. It counts as freed, so no log is deleted in its place.
    """
    deferred_bytes = {disks.data: 0, disks.engine: 0}
    for item in items:
        disk = disks.of(item)
        if disk is None or (wanted_bytes := disk.excess_bytes - deferred_bytes[disk]) <= 0:
            continue
        if disk.spare_bytes <= 0 or now_ms - item.used_ms >= limits.DISK_GRACE_S * 1000:
            return item, wanted_bytes
        deferred_bytes[disk] += item.size_bytes
    return None


def has_shrunk(before: Disks, now: Disks) -> bool:
    """Return whether a low disk has lost so much space that another cleaning is worthwhile."""
    return any(
        old is None or old.free_bytes - new.free_bytes > new.floor_bytes // 10
        for old, new in ((before.data, now.data), (before.engine, now.engine))
        if new is not None and new.excess_bytes
    )


def is_named(item: DiskItem, kind: str, name: str) -> bool:
    """Return whether an admin means this item. An image with several tags lists all of them."""
    if item.kind == kind == "image":
        return short_name(name) in map(short_name, item.name.split(", "))
    return (item.kind, item.name) == (kind, name)
