"""Describe amounts of data and lists of paths for people."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

_NAMED: Final = 5


def size_text(size_bytes: int) -> str:
    """Return a size such as `512 B` or `1.5 GiB`."""
    for power, unit in ((30, "GiB"), (20, "MiB"), (10, "KiB")):
        if size_bytes >> power:
            return f"{size_bytes / (1 << power):.1f} {unit}"
    return f"{size_bytes} B"


def files_text(files: int, size_bytes: int) -> str:
    """Return an amount such as `3 files (1.5 GiB)`."""
    return f"{files:,} {'file' if files == 1 else 'files'} ({size_text(size_bytes)})"


def some_of(paths: Collection[str]) -> str:
    """Return the first few paths, and the number of the others."""
    more = f" and {len(paths) - _NAMED:,} more" if len(paths) > _NAMED else ""
    return ", ".join(sorted(paths)[:_NAMED]) + more
