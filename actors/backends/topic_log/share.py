"""The share of the disk that topics may take."""

from __future__ import annotations

from collections.abc import Callable

from actors import limits
from actors.core.disk.usage import DiskUsage


class Share:
    """How full the disk was at the last look, and what topics have written since."""

    def __init__(self, usage: Callable[[], DiskUsage]) -> None:
        self._usage = usage
        self._seen = DiskUsage(0, 0)
        self._topics = 0
        self._added = 0

    @property
    def is_disk_full(self) -> bool:
        """Whether the disk's free space is down to its floor."""
        return self._seen._replace(used=self._seen.used + self._added).is_full

    @property
    def has_room(self) -> bool:
        """Whether topics are within their share, and the disk is not full."""
        share_bytes = self._seen.total * limits.TOPICS_DISK_PERCENT / 100
        return not (self.is_disk_full or 0 < share_bytes <= self._topics + self._added)

    def look(self, topics_bytes: int) -> None:
        """Ask the file system. Raises OSError."""
        self._seen, self._topics, self._added = self._usage(), topics_bytes, 0

    def add(self, size: int) -> None:
        """Count bytes that were written."""
        self._added += size
