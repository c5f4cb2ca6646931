"""Find the version of Python in which a project works on this machine."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from itertools import pairwise
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors.model.notice import Notice
from jobd.files.choosing.repository import is_repository
from jobd.files.projects.project_files import read_text, table_of, workspace_root
from jobd.notices import report_once

_PIN: Final = re.compile(r"(?:c?python[-@]?|==)?(3\.\d+(?:\.\d+)?)(.*)")
_HARMLESS_ENDING: Final = re.compile(r"|\.\*|-(linux|macos|windows)-.*|/envs/.*")
_ENVIRONMENTS: Final = (".venv", "venv")


class ProjectPython(NamedTuple):
    """The job's key `python`, and the version that a node prefers within that key."""

    required: Any
    local: str


def python_of(folder: Path, resumed: str | None) -> ProjectPython:
    """Return a job's Python. `resumed` is the local version of the job that it resumes."""
    if pinned := _pinned(folder):
        return ProjectPython(_minor(pinned), pinned)
    root = workspace_root(folder)
    above = [parent for parent in folder.parents if parent.is_relative_to(root)]
    pinned = next(filter(None, map(_pinned, above)), "")
    local = pinned or _installed(folder) or _installed(root) or _activated()
    local = local or _of_repository(folder)
    supported = table_of(folder, "project").get("requires-python")
    if resumed is not None and resumed != local:
        if local:
            text = f"your project uses Python {local}, but a resumed job keeps its Python"
            remedy = (
                f"To change that, put {local} in {folder / '.python-version'} before you resume"
            )
            report_once(Notice("resume_keeps_python", text, remedy))
        return ProjectPython(supported, resumed)
    return ProjectPython(_minor(pinned) or supported, local)


def _minor(version: str) -> str:
    return ".".join(version.split(".")[:2])


def _pinned(folder: Path) -> str:
    """Return the first version in a folder's `.python-version`, or ""."""
    if not (file := folder / ".python-version").is_file():
        return ""
    for request in re.sub(r"#.*", "", read_text(file)).split():
        found = _PIN.fullmatch(request)
        if found is None:
            text = f"the job doesn't follow {request} in {file}"
            remedy = "Use a version such as 3.12"
            report_once(Notice("python_version_not_followed", text, remedy))
            continue
        if not _HARMLESS_ENDING.fullmatch(found[2]):
            text = f"the job gets a standard Python {found[1]}, not {request} as in {file}"
            remedy = "Use a container for another build"
            report_once(Notice("python_version_not_followed", text, remedy))
        return found[1]
    return ""


def _of_repository(folder: Path) -> str:
    """Return the nearest pin in a folder's repository. Like uv, stay inside a project."""
    if not any(map(is_repository, folder.parents)):
        return ""
    for inner, outer in pairwise((folder, *folder.parents)):
        if is_repository(inner) or (inner / "pyproject.toml").is_file():
            break
        if pinned := _pinned(outer):
            return pinned
    return ""


def _installed(folder: Path) -> str:
    """Return the version of a folder's virtual environment, or ""."""
    return next(filter(None, (_version_of(folder / name) for name in _ENVIRONMENTS)), "")


def _activated() -> str:
    """Return the version of the environment that the shell has activated, or ""."""
    if environment := os.environ.get("VIRTUAL_ENV"):
        return _version_of(Path(environment))
    prefix = os.environ.get("CONDA_PREFIX")
    if not prefix or os.environ.get("CONDA_DEFAULT_ENV") == "base":  # every shell may have `base`
        return ""
    for package in Path(prefix, "conda-meta").glob("python-3.*.json"):
        return _minor(package.name.removeprefix("python-"))
    return ""


def _version_of(environment: Path) -> str:
    with suppress(OSError):
        config = (environment / "pyvenv.cfg").read_text("utf-8", "replace")
        if found := re.search(r"(?m)^version(?:_info)? *= *(3\.\d+)", config):
            return found[1]
    return ""
