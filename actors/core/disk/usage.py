"""How full a file system is."""

from __future__ import annotations

from typing import NamedTuple

from actors import limits


class DiskUsage(NamedTuple):
    """A file system as `df` counts it, and the thresholds that follow from its floor.

    `total` is the bytes in use plus those free for this user. `min_free_bytes` is the setting
    `storage.min_free`, if the node has it. `is_windows_drive` means that the figures are those of
    the drive that holds WSL's disk, where deleting files inside WSL frees nothing.
    """

    used: int
    total: int
    min_free_bytes: int | None = None
    lacks_inodes: bool = False
    is_windows_drive: bool = False

    @property
    def free_bytes(self) -> int:
        """The space that this user can still write."""
        return self.total - self.used

    @property
    def floor_bytes(self) -> int:
        """The free space at which the node stops accepting work."""
        if self.min_free_bytes is not None:
            return self.min_free_bytes
        return min(self.total * (100 - limits.DISK_PERCENT) // 100, limits.DISK_FLOOR_BYTES)

    @property
    def is_full(self) -> bool:
        """Whether new work has to wait. A file system that reports no size is never full."""
        return self.lacks_inodes or (self.total > 0 and self.free_bytes <= self.floor_bytes)

    @property
    def spare_bytes(self) -> int:
        """The room for the files of jobs, which must not be why the node stops accepting work."""
        return self.free_bytes - self.floor_bytes * 6 // 5

    @property
    def low_bytes(self) -> int:
        """The free space at which the node starts to delete old data."""
        return self.floor_bytes * limits.DISK_LOW_FLOORS

    @property
    def excess_bytes(self) -> int:
        """How much must be deleted until the disk is no longer low on space."""
        return max(0, self.low_bytes + 1 - self.free_bytes) if self.total else 0
