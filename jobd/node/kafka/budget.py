"""Bound the bytes of the requests that are in progress."""

from __future__ import annotations

import asyncio


class Budget:
    """A semaphore that counts bytes. A request larger than the budget passes when it is alone."""

    def __init__(self, most_bytes: int) -> None:
        self._most_bytes = most_bytes
        self._used_bytes = 0
        self._freed = asyncio.Event()
        self._queue = asyncio.Lock()  # small requests must not starve a large one

    async def take(self, size_bytes: int) -> None:
        """Wait until the bytes are free, and take them."""
        async with self._queue:
            while self._used_bytes and self._used_bytes + size_bytes > self._most_bytes:
                self._freed.clear()
                await self._freed.wait()
            self._used_bytes += size_bytes

    def give_back(self, size_bytes: int) -> None:
        """Free bytes that were taken."""
        self._used_bytes -= size_bytes
        self._freed.set()
