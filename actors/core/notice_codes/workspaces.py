"""The codes of the notices about workspaces."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "earlier_run_failed": (
        "The job waited for its turn behind another run of its workspace, which failed or expired."
    ),
    "overruled_checkpoint": (
        "A job's `checkpoint` asks for no resume, a fresh working directory or a limited wait, but "
        "its workspace overrules that."
    ),
    "workspace_artifacts_lost": (
        "An earlier run's artifacts had never been collected, and the node couldn't store them "
        "before the next run started."
    ),
    "workspace_files_missing": (
        "A run or `workspace delete` has deleted files that you had sent, and that you still have. "
        "They stay deleted until you change them."
    ),
    "workspace_files_replaced": (
        "A file that you have changed replaced a job's version, which is now in the workspace's "
        "`.jobd-replaced/`."
    ),
    "workspace_keeps_files": (
        "Your folder has returned to its workspace, and lacks files that it had sent. The "
        "workspace keeps them."
    ),
    "workspace_lacks_files": (
        "The run doesn't get some of your files: a download that differs from the workspace's "
        "version, or your changes under an ignored path."
    ),
    "workspace_left_behind": (
        "The folder has lost its `.jobd-workspace/`, so the run starts a new workspace. The old "
        "one stays on its node."
    ),
    "workspace_path_changed": (
        "The workspace has moved to a node on which its absolute path is different."
    ),
}
