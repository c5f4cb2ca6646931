"""The codes of the notices about a download."""

from __future__ import annotations

from typing import Final

CODES: Final[dict[str, str]] = {
    "download_conflict": (
        "Your file stayed as it was, and the job's version got another name, such as "
        "`net.from-job.py`."
    ),
    "file_not_downloaded": ("One of the job's paths is no ordinary file, or couldn't be read."),
    "incomplete_download": (
        "The job may have more files, or newer files, than those that you have received."
    ),
    "link_not_created": (
        "The job's files contain symbolic links, which your machine or its file system can't "
        "create."
    ),
    "link_target_not_downloaded": (
        "A downloaded link leads to an artifact that you didn't ask for."
    ),
    "make_may_skip_edits": (
        "You edited files while the job ran. The download is newer than those edits, so `make` "
        "may miss them."
    ),
    "task_files_deleted": (
        "The files of some of a fan-out's tasks have been deleted, so the download lacks their "
        "folders."
    ),
}
