"""Repeat a copy between a node and a pool when it breaks, but not forever."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from typing import Final, TypeVar

from actors import limits

T = TypeVar("T")
_FIRST_PAUSE_S: Final = 1.0  # it doubles with each try


class CopyError(Exception):
    """Files can't be copied, and trying again would not help."""


class BrokenCopyError(Exception):
    """A copy broke after data had begun to flow. A pool that can't be reached is not this error."""


def check_tries(breaks: Sequence[object]) -> None:
    """Raise CopyError if a copy has broken too often, for these causes."""
    if len(breaks) >= limits.POOL_COPY_TRIES:
        raise CopyError(
            f"the copy broke {len(breaks)} times (POOL_COPY_TRIES), perhaps at the time limit of a "
            f"proxy: {breaks[-1]}"
        ) from None


async def repeated(copy: Callable[[], Awaitable[T]]) -> T:
    """Run a copy until it doesn't break. Raises CopyError after `POOL_COPY_TRIES` tries."""
    breaks: list[str] = []
    while True:
        try:
            return await copy()
        except BrokenCopyError as error:
            check_tries(breaks := [*breaks, str(error)])
        await asyncio.sleep(_FIRST_PAUSE_S * 2 ** (len(breaks) - 1))
