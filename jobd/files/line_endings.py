"""Refuse a job that is certain to run a script with the line endings of Windows."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from actors.folders.first_line import has_windows_line_ending
from actors.model.notice import Refusal
from jobd.files.local_paths import has_project, map_jobs, names_workspace
from jobd.files.sources import WINDOWS_ENDINGS, located
from jobd.notices import report_once

# A path that is the first word of a command, or the script of a shell.
_RUN: Final = re.compile(
    r"(?:^|[;&|])[ \t]*(?:(?:/\S*/)?(?:ba|da|z)?sh +(?:-[eux]+ +)*|(?=\S*/))(\w[\w./-]*|\./\S+)",
    re.MULTILINE,
)


def check_line_endings(spec: Any, start: Path) -> None:
    """Look at the local scripts that the jobs of a spec run. Raises InvalidInput."""

    def check(job: dict[str, Any]) -> dict[str, Any]:
        for script in _scripts(job):
            sent = [*_sent(job, start), *located(spec, start)]
            if any(map(has_windows_line_ending, _local_files(script, sent))):
                report_once(Refusal(*WINDOWS_ENDINGS._replace(remedy=f"save {script} with LF")))
        return job

    map_jobs(spec, check)


def _scripts(job: dict[str, Any]) -> list[str]:
    """Return the paths that a job runs, unless it names them again, as for `dos2unix`."""
    if job.get("cwd"):
        return []
    parts = (job.get(key) or () for key in ("shell", "cmd", "entrypoint", "command", "args"))
    line = " ".join(
        " ".join(map(str, part)) if isinstance(part, list | tuple) else str(part) for part in parts
    )
    found = map(posixpath.normpath, _RUN.findall(line))
    return [path for path in found if line.count(path) == 1]


def _sent(job: dict[str, Any], start: Path) -> list[tuple[Path, str]]:
    """Return a job's local paths, each with its path in the job."""
    keys = {"project": has_project(job), "workspace": names_workspace(job)}
    return [*located(job, start), *((start / job[key], "") for key in keys if keys[key])]


def _local_files(script: str, sent: list[tuple[Path, str]]) -> Iterator[Path]:
    for source, place in sent:
        if Path(script).is_relative_to(place):
            yield source / Path(script).relative_to(place)
