"""The mark that identifies an attempt's processes: a number derived from the attempt's key.

It is set as their soft `RLIMIT_RTTIME`, which every descendant inherits and any process can read.
CRI sets no such limits, so its containers have the mark in the name of a mount point.
"""

from __future__ import annotations

import hashlib
from functools import lru_cache
from typing import Final

LEAST_MARK: Final = 1 << 61  # microseconds; nobody else sets such a limit
MARK_MOUNT: Final = "/jobd/.mark-"  # followed by the mark


@lru_cache(1)  # a spawn asks twice
def mark_of(attempt: str) -> int:
    """Return an attempt's mark, the same everywhere."""
    return LEAST_MARK + int.from_bytes(hashlib.sha256(attempt.encode()).digest()[:7])
