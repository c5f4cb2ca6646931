"""Repeat a copy between a node and a pool when it breaks, but not forever."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final, TypeVar

from actors import limits

T = TypeVar("T")
_FIRST_PAUSE_S: Final = 1.0  # it doubles with each try


class CopyError(Exception):
    """Files can't be copied, and trying again would not help."""


class BrokenCopyError(Exception):
    """A copy broke after data had begun to flow. A pool that can't be reached is not this error."""


async def repeated(copy: Callable[[], Awaitable[T]]) -> T:
    """Run a copy until it doesn't break. Raises CopyError after `POOL_COPY_TRIES` tries."""
    tries = 0
    while True:
        try:
            return await copy()
        except BrokenCopyError as error:
            tries += 1
            if tries >= limits.POOL_COPY_TRIES:
                raise CopyError(
                    f"the copy broke {tries} times (POOL_COPY_TRIES), perhaps at the time limit "
                    f"of a proxy: {error}"
                ) from None
        await asyncio.sleep(_FIRST_PAUSE_S * 2 ** (tries - 1))
