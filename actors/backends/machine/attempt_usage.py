"""Measure a running attempt's resource usage by finding its marked processes in /proc."""

from __future__ import annotations

import os
from pathlib import Path

from actors.backends.machine.proc import nearest_mark, read_proc
from actors.core.supervisor.attempt_mark import mark_of


def usage_of(attempt: str) -> tuple[int, int] | None:
    """Return CPU milliseconds and resident bytes, None if no process has the mark. It blocks."""
    return usages_of([attempt])[attempt]


def usages_of(attempts: list[str]) -> dict[str, tuple[int, int] | None]:
    """Measure several attempts in one pass over the processes."""
    stats: dict[int | None, list[list[bytes]]] = {mark_of(attempt): [] for attempt in attempts}
    for process in Path("/proc").glob("[0-9]*"):
        mark = nearest_mark(int(process.name))
        if mark in stats and (text := read_proc(f"{process}/stat")):
            stats[mark].append(text.rpartition(b")")[2].split())
    return {attempt: _total(stats[mark_of(attempt)]) for attempt in attempts}


def _total(stats: list[list[bytes]]) -> tuple[int, int] | None:
    if not stats:
        return None
    ticks = sum(int(time) for stat in stats for time in stat[11:15])  # with ended children
    pages = sum(int(stat[21]) for stat in stats)
    return ticks * 1000 // os.sysconf("SC_CLK_TCK"), pages * os.sysconf("SC_PAGE_SIZE")
