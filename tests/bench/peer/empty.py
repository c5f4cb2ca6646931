"""The peers' empty task."""

from __future__ import annotations


def work(value: int) -> int:
    """Do almost nothing."""
    return value + 1
