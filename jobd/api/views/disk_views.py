"""API response types for the contents of a node's disks."""

from __future__ import annotations

import msgspec

from actors import limits
from actors.core.storage.disk_users import DiskItem, Disks
from jobd.api.base.stamp import stamp_or_none


class DiskView(msgspec.Struct, frozen=True):
    """A file system: `data` holds the data directory, and `engine` the container engine's data.

    The node starts to delete old data when `low_bytes` are free, and stops work at `floor_bytes`.
    It also stops work while the file system `lacks_inodes`.
    """

    name: str
    total_bytes: int
    free_bytes: int
    low_bytes: int
    floor_bytes: int
    lacks_inodes: bool


class DiskItemView(msgspec.Struct, frozen=True):
    """Something that takes space, such as an `image`, a `volume` or an `environment`.

    A `spare` item can be recreated. An item can't be deleted while it is `in_use_by` something.
    """

    kind: str
    name: str
    size_bytes: int
    used_at: str | None
    spare: bool
    in_use_by: str | None


class DiskReport(msgspec.Struct, frozen=True):
    """A node's disks, and the items that were listed or deleted, largest first.

    `omitted` counts the smallest items, which didn't fit. `problems` has a sentence about each item
    that couldn't be listed or deleted.
    """

    disks: list[DiskView]
    items: list[DiskItemView]
    omitted: int
    problems: list[str]


def disk_report(disks: Disks, items: list[DiskItem], problems: list[str]) -> DiskReport:
    """Return the report on some items."""
    largest = sorted(items, key=lambda e: (-e.size_bytes, e.kind, e.name))[: limits.DISK_ITEMS]
    return DiskReport(
        [
            DiskView(
                name,
                disk.total,
                disk.free_bytes,
                disk.low_bytes,
                disk.floor_bytes,
                disk.lacks_inodes,
            )
            for name, disk in (("data", disks.data), ("engine", disks.engine))
            if disk is not None
        ],
        [_item_view(item) for item in largest],
        len(items) - len(largest),
        problems,
    )


def _item_view(item: DiskItem) -> DiskItemView:
    used_at, user = stamp_or_none(item.used_ms), item.kept_for or None
    return DiskItemView(item.kind, item.name, item.size_bytes, used_at, item.is_spare, user)
