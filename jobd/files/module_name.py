"""Name a module that a spec gives by its absolute path."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from jobd.files.local_paths import has_project
from jobd.files.projects.project import code_folder
from jobd.files.sources import located


def name_in_job(job: dict[str, Any], file: Path, start: Path) -> str:
    """Return a Python module's place among the job's files, or else the name of its file."""
    if job.get("type") != "python":
        return file.name
    tops = [path for path, place in located(job, start) if not place]
    if has_project(job):
        project = start / os.path.expanduser(job["project"])  # noqa: PTH111 - never raises
        tops.insert(0, code_folder(project.resolve()))
    places = (file.relative_to(top).as_posix() for top in tops if file.is_relative_to(top))
    return next(places, file.name)
