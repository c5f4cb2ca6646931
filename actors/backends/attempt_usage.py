"""Measure a running attempt's resource usage by finding its marked processes in /proc."""

from __future__ import annotations

import os
from pathlib import Path

from actors.backends.proc import nearest_mark, read_proc
from actors.core.supervisor.attempt_mark import mark_of


def usage_of(attempt: str) -> tuple[int, int] | None:
    """Return CPU milliseconds and resident bytes, None if no process has the mark. It blocks."""
    mark = mark_of(attempt)
    marked = (p for p in Path("/proc").glob("[0-9]*") if nearest_mark(int(p.name)) == mark)
    texts = filter(None, (read_proc(f"{process}/stat") for process in marked))
    stats = [text.rpartition(b")")[2].split() for text in texts]
    if not stats:
        return None
    ticks = sum(int(time) for stat in stats for time in stat[11:15])  # with ended children
    pages = sum(int(stat[21]) for stat in stats)
    return ticks * 1000 // os.sysconf("SC_CLK_TCK"), pages * os.sysconf("SC_PAGE_SIZE")
