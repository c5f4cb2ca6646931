"""Amounts of data for people."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

UNIT_BYTES: Final = {"GiB": 2**30, "MiB": 2**20, "KiB": 2**10, "B": 1}


def size_text(size_bytes: int) -> str:
    """Return a size such as `512 B` or `1.5 GiB`."""
    for power, unit in ((30, "GiB"), (20, "MiB"), (10, "KiB")):
        if size_bytes >> power:
            return f"{size_bytes / (1 << power):.1f} {unit}"
    return f"{size_bytes} B"


def gib(size_bytes: int) -> str:
    """Return an amount of GPU memory, such as `0.5 GiB` or `24 GiB`."""
    return f"{size_bytes / 2**30:.3g} GiB"


def exact_text(amount: int, units: Mapping[str, int] = UNIT_BYTES) -> str:
    """Return an amount for a spec, in the first unit that loses nothing, such as `1536MiB`."""
    return next(f"{amount // size}{unit}" for unit, size in units.items() if amount % size == 0)
