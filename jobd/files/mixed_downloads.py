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
    overwritten = set(map(_place, _jobs_of(received, replaced).items()))
    if not overwritten:
        return None
    left_over = _jobs_of(received, filter(is_left_over, received))
    staying = dict(download for download in left_over.items() if _place(download) in overwritten)
    if not staying:
        return None
    return Notice(
        "mixed_downloads",
        f"these files of another run stay beside the new files: {with_jobs(staying)}",
        "move them away, or use --workspace, where each run sees the files of the earlier runs",
    )


def _jobs_of(received: Received, paths: Iterable[str]) -> dict[str, str]:
    """Return the job of each path that is an unchanged download of a known job."""
    return {path: job_id for path in paths if (job_id := received.job_of(path))}


def _place(download: tuple[str, str]) -> tuple[PurePosixPath, str]:
    path, job_id = download
    return PurePosixPath(path).parent, job_id
