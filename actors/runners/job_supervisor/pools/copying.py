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


def check_tries(tries: int, cause: str) -> None:
    """Raise CopyError if a copy has broken too often."""
    if tries >= limits.POOL_COPY_TRIES:
        raise CopyError(
            f"the copy broke {tries} times (POOL_COPY_TRIES), perhaps at the time limit of a "
            f"proxy: {cause}"
        ) from None


async def repeated(copy: Callable[[], Awaitable[T]]) -> T:
    """Run a copy until it doesn't break. Raises CopyError after `POOL_COPY_TRIES` tries."""
    tries = 0
    while True:
        try:
            return await copy()
        except BrokenCopyError as error:
            tries += 1
            check_tries(tries, str(error))
        await asyncio.sleep(_FIRST_PAUSE_S * 2 ** (tries - 1))
