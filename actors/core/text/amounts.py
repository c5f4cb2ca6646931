"""Counts and durations for people."""

from __future__ import annotations

from collections.abc import Sequence


def count(number: int, noun: str) -> str:
    """Return `1 job` or `1,200 jobs`."""
    return f"1 {noun}" if number == 1 else f"{number:,} {noun}s"


def first_few(names: Sequence[str], most: int, total: int = 0) -> str:
    """Return `a, b and 3 more`. Give a `total` if there are more than these names."""
    shown = names[:most]
    others = (total or len(names)) - len(shown)
    return ", ".join(shown) + (f" and {others:,} more" if others > 0 else "")


def span(seconds: float) -> str:
    """Return a duration with at most two units, such as `0.3s`, `12s`, `1m 04s` or `2d 3h`."""
    if 0 < seconds < 0.95:
        return f"{max(seconds, 0.1):.1f}s"
    minutes, rest = divmod(max(0, round(seconds)), 60)
    hours, minutes = divmod(minutes, 60)
    days, hours = divmod(hours, 24)
    if days:
        return f"{days}d {hours}h" if hours else f"{days}d"
    if hours:
        return f"{hours}h {minutes:02}m" if minutes else f"{hours}h"
    if minutes:
        return f"{minutes}m {rest:02}s" if rest else f"{minutes}m"
    return f"{rest}s"
