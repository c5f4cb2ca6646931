"""Decide which losses a page of a log reports."""

from __future__ import annotations

from actors.core.disk.ports import LogPage
from actors.core.supervisor.log_record import MARKS_LOSS
from actors.model.job import Progress


def is_absent(page: LogPage) -> bool:
    """Return whether an attempt has no stored log, because it wrote none or that is gone."""
    return page.end and page.next_seq <= 0


def with_deletion(page: LogPage, progress: Progress, attempt: int, since_ms: int) -> LogPage:
    """Return a page with a gap for the whole log, if an attempt has written one that is gone."""
    for ended in progress.last if is_absent(page) else ():
        if ended.n == attempt and ended.log_lines and ended.ended_ms >= since_ms:
            return page._replace(next_seq=ended.log_lines, gaps=[(0, ended.log_lines)])
    return page


def since(page: LogPage, since_ms: int) -> LogPage:
    """Return a page without the lines before a time, and without the losses among those lines.

    The marker for a log's size limit has the time of the latest cut, so its place has to decide.
    """
    if not since_ms:
        return page
    last_old = max((each.seq for each in page.records if each.time_ms < since_ms), default=-1)
    records = [
        each
        for each in page.records
        if each.time_ms >= since_ms and not (each.flags & MARKS_LOSS and each.seq < last_old)
    ]
    return page._replace(records=records, gaps=[gap for gap in page.gaps if gap[0] > last_old])
