"""Tell whether a workspace has another version of a file than you have downloaded.

The client asks the workspace's node before it submits a run. The node checks whatever is still open
at the run's turn, such as a very large file, or a file that a run ahead may yet write.
"""

from __future__ import annotations

from collections.abc import Collection

from actors.core.text.named_paths import named_paths
from actors.errors import Conflict
from actors.model.workspace_files import AskedFile, HeldFile


class OutOfTime(Exception):
    """The `check` of a comparison raises this to get the answers so far."""


def differs_by_stamp(asked: AskedFile, held: HeldFile, size_bytes: int) -> bool | None:
    """Return whether a workspace withholds your file, or None if the contents have to decide."""
    if held.stamp == asked.seen:
        return True
    if asked.seen and held.there != "sent":  # a later run has changed it, so yours merely lags
        return False
    if held.there == "missing" or size_bytes != asked.size_bytes:
        return True
    return None


def late_conflict(paths: Collection[str]) -> Conflict:
    """Return the error of a run that finds a conflict at its turn. Its job has only the message."""
    return Conflict(
        f"the workspace has a newer version of {named_paths(paths)} than you had downloaded, so "
        "this run has changed nothing; run it again with `--use mine` for your version, or with "
        "`--use theirs` for the workspace's"
    )


def unknown_origin(paths: Collection[str]) -> Conflict:
    """Return the error of a resume whose client hasn't said which files are downloads."""
    return Conflict(
        f"the resume brings another version of {named_paths(paths)} than the job has written, "
        "which may be your edit or an old download; resume without it to keep the job's version, "
        "or send yours with an up-to-date `jobctl run --resume JOB --send PATH`"
    )
