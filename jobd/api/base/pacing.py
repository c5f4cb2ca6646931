"""Go through many records without holding up the event loop."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable
from typing import Final, TypeVar

_T = TypeVar("_T")
_PER_TURN: Final = 100


async def paced(rows: Iterable[_T]) -> AsyncIterator[_T]:
    """Yield the rows, and let other tasks run in between."""
    for number, row in enumerate(rows, 1):
        yield row
        if number % _PER_TURN == 0:
            await asyncio.sleep(0)
