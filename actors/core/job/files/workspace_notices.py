"""The notices of a run about the files in its workspace."""

from __future__ import annotations

from collections.abc import Sequence

from actors.core.text.named_paths import named_paths
from actors.model.notice import Notice


def replaced_notice(paths: Sequence[str], place: str) -> Notice:
    """Return the notice about the files that a lasting folder has given up for yours."""
    return Notice(
        "workspace_files_replaced",
        f"this job has set aside the node's {named_paths(paths)}, which is now in {place} there",
        f"to get it, run a job with `--get {place}`",
    )


def missing_notice(paths: Sequence[str]) -> Notice:
    """Return the notice about sent files that a job has deleted."""
    return Notice(
        "workspace_files_missing",
        f"an earlier run or `workspace delete` has deleted {named_paths(paths)} in the workspace, "
        "and you haven't changed your copy since",
        "delete your copy too, or `touch` it to send it again",
    )


def moved_notice(old_path: str, new_path: str) -> Notice:
    """Return the notice about a workspace whose path has changed."""
    return Notice(
        "workspace_path_changed",
        f"the workspace has moved from {old_path} to {new_path}",
        "correct any file in which a program has stored the old path",
    )
