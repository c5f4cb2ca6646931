"""The codes of the notices about workspaces."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "earlier_run_failed": (
        "The job waited for its turn behind another run of its workspace, which failed or expired."
    ),
    "workspace_files_missing": (
        "A run or `workspace delete` has deleted files that you had sent, and that you still have. "
        "They stay deleted until you change them."
    ),
    "workspace_files_replaced": (
        "Your edit or your answer has replaced a file of a workspace or a resumed job. That file "
        "is now in `.jobd-replaced/` on the node."
    ),
    "workspace_path_changed": (
        "The workspace has moved to a node on which its absolute path is different."
    ),
}
