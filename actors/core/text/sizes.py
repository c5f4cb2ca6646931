"""Amounts of data for people."""

from __future__ import annotations


def size_text(size_bytes: int) -> str:
    """Return a size such as `512 B` or `1.5 GiB`."""
    for power, unit in ((30, "GiB"), (20, "MiB"), (10, "KiB")):
        if size_bytes >> power:
            return f"{size_bytes / (1 << power):.1f} {unit}"
    return f"{size_bytes} B"
