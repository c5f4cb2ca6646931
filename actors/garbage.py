"""Free the memory that Python and the C library would otherwise keep for months."""

from __future__ import annotations

import ctypes
import gc
import os
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    import asyncio  # job supervisors don't load it

COLLECT_EVERY_S: Final = 86_400.0
_LIBC: Final = ctypes.CDLL(None)
_IS_GLIBC: Final = hasattr(_LIBC, "gnu_get_libc_version")
_M_ARENA_MAX: Final = -8


def share_arenas() -> None:
    """Let all threads share two of glibc's arenas. Call this before you start a thread.

    By default there are up to eight per core, and each keeps free memory that no trim returns.
    """
    if _IS_GLIBC and "MALLOC_ARENA_MAX" not in os.environ:
        _LIBC.mallopt(_M_ARENA_MAX, 2)


def collect_daily(loop: asyncio.AbstractEventLoop) -> None:
    """Collect once a day. Python's collector counts allocations, and a quiet node makes too few."""
    loop.call_later(COLLECT_EVERY_S, collect)
    loop.call_later(COLLECT_EVERY_S, collect_daily, loop)


def collect_frozen() -> None:
    """Collect the frozen objects too. With a node's state, this is too slow for a turn."""
    gc.unfreeze()
    collect()
    gc.freeze()


def collect() -> None:
    """Free the garbage, and return its memory to the operating system."""
    gc.collect()
    return_free_pages()


def return_free_pages() -> None:
    """Give back the free pages that lie between blocks in use, which glibc would keep."""
    if _IS_GLIBC:
        _LIBC.malloc_trim(ctypes.c_size_t(0))
