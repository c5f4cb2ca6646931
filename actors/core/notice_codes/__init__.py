"""Explain the code of each `Notice`. `docs/reference/notices.md` is generated from these tables.

A released code keeps its meaning. Once nothing reports it any more, it moves to `RETIRED`, because
specs may still name it in `ignore`.
"""

from __future__ import annotations

from typing import Final

from actors.core.notice_codes import (
    attempts,
    clients,
    deploys,
    downloads,
    jobs,
    sending,
    specs,
    workspaces,
)

SECTIONS: Final = {
    "Specs": specs.CODES,
    "Refusals that `ignore` lifts": specs.REFUSALS,
    "Sent files and projects": sending.CODES,
    "Deploys": deploys.CODES,
    "Jobs and runs": jobs.CODES | attempts.CODES,
    "Workspaces": workspaces.CODES,
    "Downloads": downloads.CODES,
    "Clients and commands": clients.CODES,
}
CODES: Final = frozenset(code for section in SECTIONS.values() for code in section)
RETIRED: Final[frozenset[str]] = frozenset(
    {
        "abandoned_children",
        "all_files_ignored",
        "ambiguous_filter",
        "credentials_in_build",
        "credentials_in_env_file",
        "database_copied",
        "discarded_deploy",
        "discarded_files",
        "dropped_input",
        "dropped_options",
        "entry_guessed",
        "files_left_in_worker",
        "foreign_checkpoint",
        "hidden_failure",
        "ignored_shebang",
        "image_files_not_updated",
        "invalid_json_line",
        "left_usual_node",
        "machine_in_script",
        "map_sends_local_code",
        "mixed_downloads",
        "newest_job_unsuccessful",
        "newline_in_secret",
        "no_gpu_to_pause",
        "one_job_of_sweep",
        "other_python",
        "own_file_replaced",
        "pins_replaced",
        "restore_without_hold",
        "several_folders",
        "uncollected_artifacts",
        "unkept_folder",
        "unpinned",
        "unread_batch",
        "unreplaced_files",
        "unrestored_definitions",
        "unused_url_part",
        "useless_cache",
        "workspace_artifacts_lost",
        "workspace_keeps_download",
        "workspace_keeps_files",
        "workspace_lacks_files",
        "workspace_left_behind",
    }
)
