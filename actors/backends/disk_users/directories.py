"""Measure directories, and report the parts of the data directory that have no other user."""

from __future__ import annotations

import asyncio
import os
import stat
from collections.abc import Callable, Collection, Container
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.disk.disk_users import DiskItem
from actors.errors import Conflict

WORTH_LISTING_BYTES: Final = 2**20
_KEPT_MARKERS: Final = "work/*/*-until-*"  # a folder with such a file is listed as kept


def size_of(
    top: Path, check: Callable[[], None] = lambda: None, without: Container[str] = ()
) -> int:
    """Return the space of the readable files in a tree. Hard links share their file's space."""
    size_bytes, left = 0, [str(top)]
    while left:
        check()
        if (path := left.pop()) in without:
            continue
        with suppress(OSError):
            status = os.lstat(path)
            if stat.S_ISDIR(status.st_mode):
                left += [entry.path for entry in os.scandir(path)]
            else:
                size_bytes += status.st_blocks * 512 // max(status.st_nlink, 1)
    return size_bytes


class OldLogs:
    """Implements `DiskUser` for the logs of finished attempts."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    async def items(self) -> list[DiskItem]:
        """List all logs as one item."""
        size_bytes = await asyncio.to_thread(size_of, self._directory)
        item = DiskItem(kind="logs", name="jobs", size_bytes=size_bytes)
        return [item] if size_bytes else []

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Refuse, because each log has its own worth."""
        raise Conflict("logs go with their jobs, or by `jobctl cluster retention --logs`")


class OtherData:
    """Implements `DiskUser` for the entries of a data directory, except the `covered` patterns."""

    def __init__(self, data: Path, covered: Collection[str]) -> None:
        self._data = data
        self._covered = covered

    async def items(self) -> list[DiskItem]:
        """List the larger entries."""
        return await asyncio.to_thread(self._items)

    def _items(self) -> list[DiskItem]:
        covered = {str(path) for pattern in self._covered for path in self._data.glob(pattern)}
        covered |= {str(marker.parent) for marker in self._data.glob(_KEPT_MARKERS)}
        sizes = {each.name: size_of(each, without=covered) for each in self._data.iterdir()}
        return [
            DiskItem(kind="data", name=name, size_bytes=size, kept_for="the node")
            for name, size in sizes.items()
            if size >= WORTH_LISTING_BYTES
        ]

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Refuse, because each entry has its own retention."""
        raise Conflict("the node needs it")
