"""The size of a worker's stack, which decides how deep a script can recurse.

The engine uses about 2 KiB of the machine's stack for each call, so the usual 8 MiB are too few.
"""

from __future__ import annotations

import resource
from functools import cache
from typing import Final

STACK_BYTES: Final = 96 * 1024 * 1024


def enlarge_stack() -> None:
    """Give the processes that this one starts a stack of `STACK_BYTES`, if the system allows it.

    A worker can't do this for itself, because Python reads the size only when it starts.
    """
    _, hard = resource.getrlimit(resource.RLIMIT_STACK)
    resource.setrlimit(resource.RLIMIT_STACK, (_capped(hard), hard))


@cache  # a confined worker can no longer ask
def engine_stack_bytes() -> int:
    """Return how much of the stack the engine may use. The rest is for Python's callbacks."""
    soft, _ = resource.getrlimit(resource.RLIMIT_STACK)
    return _capped(soft) * 3 // 4


def _capped(limit: int) -> int:
    return STACK_BYTES if limit == resource.RLIM_INFINITY else min(limit, STACK_BYTES)
