"""Offer the file sets of finished work to this node's disk cleaner (`retention/room.py`)."""

from __future__ import annotations

from collections.abc import Sequence

from actors import limits
from actors.core.disk.disk_users import DiskItem
from actors.files.holdings import Holdings
from actors.model.keeping import Reason


class FinishedSets:
    """Implements `ResultOwner`."""

    def __init__(self, holdings: Holdings) -> None:
        self._holdings = holdings

    async def results(self) -> list[DiskItem]:
        """List the artifacts that no promise covers."""
        return [
            DiskItem(kind="artifacts", name=each.key, size_bytes=each.size_bytes, result=each)
            for each in await self._holdings.results()
        ]

    async def release(self, items: Sequence[DiskItem], reason: Reason) -> None:
        """Release listed sets, and delete their chunks."""
        for item in items:
            await self._holdings.free_set(item.name, reason)
        await self._holdings.sweep(limits.FILE_PIN_S)
