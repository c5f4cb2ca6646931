"""Offer the overdue artifacts on this node to its disk cleaner (F6 in `retention/room.py`)."""

from __future__ import annotations

from collections.abc import Sequence

from actors import limits
from actors.core.storage.disk_users import DiskItem
from actors.files.holdings import Holdings
from actors.model.keeping import Reason


class OverdueSets:
    """Implements `ResultOwner`."""

    def __init__(self, holdings: Holdings) -> None:
        self._holdings = holdings

    async def results(self) -> list[DiskItem]:
        """List the sets that nothing but overdue artifacts and finished work holds."""
        return [
            DiskItem(kind="artifacts", name=each.key, size_bytes=each.size_bytes, result=each)
            for each in await self._holdings.results(cheap=False)
        ]

    async def release(self, items: Sequence[DiskItem], reason: Reason) -> None:
        """Release listed sets, and delete their chunks."""
        for item in items:
            await self._holdings.free_result(item.name, reason)
        await self._holdings.sweep(limits.FILE_PIN_S)
