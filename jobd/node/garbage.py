"""Free the memory that Python and the C library would otherwise keep for months."""

from __future__ import annotations

import asyncio
import ctypes
import gc
from typing import Final

_DAY_S: Final = 86_400.0
_malloc_trim: Final = getattr(ctypes.CDLL(None), "malloc_trim", None)  # only glibc has it


def collect_daily(loop: asyncio.AbstractEventLoop) -> None:
    """Collect once a day. Python's collector counts allocations, and a quiet node makes too few."""
    loop.call_later(_DAY_S, _collect)
    loop.call_later(_DAY_S, collect_daily, loop)


def free_stopped_node() -> None:
    """Collect the frozen objects too. They include the stopped node, with its whole state."""
    gc.unfreeze()
    _collect()
    gc.freeze()


def _collect() -> None:
    gc.collect()
    # glibc keeps the free pages that lie between blocks in use.
    if _malloc_trim is not None:
        _malloc_trim(ctypes.c_size_t(0))
