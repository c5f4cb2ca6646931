"""Explain the failure of a program that has remembered a path from an earlier run."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from actors.core.files.work_port import FILES, WORK_ROOT
from actors.model.ids import ID_RE
from jobd.cli.base.client import Client
from jobd.cli.base.ending import Advice, shown_id
from jobd.cli.base.namesakes import peek
from jobd.cli.jobs.advice.missing_packages import end_of_log

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson


_FOLDER: Final = re.compile(rf"/{WORK_ROOT}/({ID_RE.pattern})\.[0-9]+\.([0-9]{{1,9}})/{FILES}\b")


def old_path_advice(client: Client, job: JobDetailJson) -> Advice | None:
    """Return a hint if the end of a job's log names another run's working directory."""
    if job["type"] not in ("command", "python") or "files" not in job["spec"]:
        return None
    for creator, attempt in dict.fromkeys(_FOLDER.findall(end_of_log(client, job["id"]))):
        if not _is_own_folder(client, job, creator, int(attempt)):
            return Advice(
                f"The log names the folder of an earlier run, job {shown_id(creator)}, but each "
                "run has a new folder. A program has probably stored that path, often in "
                "~/.config on the node. Reset that setting at the start of the job, or make its "
                "path relative."
            )
    return None


def _is_own_folder(client: Client, job: JobJson, creator: str, attempt: int) -> bool:
    if creator == job["id"]:
        # The attempts of a resumable job share the number 0, and each task has its own count.
        return attempt in (0, job["attempt"]) or job["tasks"] > 1
    if attempt or not job["retry_of"]:
        return False
    earlier = peek(client, "job", creator)
    return not earlier or earlier.get("resumed_by") == job["id"]
