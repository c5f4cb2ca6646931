"""Warn when a download leaves the files of two runs in one folder."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import PurePosixPath

from actors.model.notice import Notice
from jobd.files.received import Received, with_jobs


def mixture_notice(
    received: Received, replaced: Iterable[str], is_left_over: Callable[[str], bool]
) -> Notice | None:
    """Name the downloads that will stay beside a replaced file of the same job.

    `is_left_over` says whether a path was asked for, but is missing from the new job's files.
    """
    folders = {
        (PurePosixPath(path).parent, job_id)
        for path in replaced
        if (job_id := received.job_of(path))
    }
    staying = {
        path: job_id
        for path in (received if folders else ())
        if is_left_over(path) and (job_id := received.job_of(path))
        if (PurePosixPath(path).parent, job_id) in folders
    }
    if not staying:
        return None
    return Notice(
        "mixed_downloads",
        f"these files of another run stay beside the new files: {with_jobs(staying)}",
        "move them away, or use --workspace, where each run sees the files of the earlier runs",
    )
