"""Describe a command's project for the node, which installs it in the folder as it was sent."""

from __future__ import annotations

import hashlib
import os
import re
from pathlib import Path
from typing import Any, Final

from actors.core.python.distributions import name_of
from actors.core.python.local_projects import BUILD_FILES, LocalProject, projects_text
from actors.core.python.variables import LOCAL_PROJECTS, OUTER_PROJECTS, WITH_CLIENT
from jobd.files.projects.declared_packages import file_to_build
from jobd.files.projects.listed_packages import Packages
from jobd.files.projects.project_files import tables_of

_LISTS: Final = ("*requirements*.txt", "requirements/*.txt")  # a build may compute their names
_NAMED_LIST: Final = re.compile(rb"[\w.-]+\.(?:txt|in)\b")


def command_keys(
    packages: Packages, folder: Path, written: str
) -> tuple[list[dict[str, str]], dict[str, str]]:
    """Return the entries of `files` and the variables for a project and its local dependencies."""
    files, projects = [{"source": written, "target": "."}], []
    for each in dict.fromkeys((*packages.folders, folder)):
        if each.is_relative_to(folder):
            path = each.relative_to(folder).as_posix()
        else:
            path = f"{OUTER_PROJECTS}/{len(files)}-{each.name}"
            files.append({"source": str(each), "target": path})
        projects.append(_described(each, path, packages))
    variables = {LOCAL_PROJECTS: projects_text(projects)}
    return files, variables | ({WITH_CLIENT: "1"} if packages.has_jobd else {})


def without_copy(job: dict[str, Any], start: Path, folder: Path) -> dict[str, Any]:
    """Return a job whose own `files` don't send its project's folder a second time."""

    def is_copy(entry: Any) -> bool:
        given = entry if isinstance(entry, dict) else {"source": entry, "target": entry}
        source, target = given.get("source"), given.get("target")
        are_paths = isinstance(source, str | os.PathLike) and isinstance(target, str | os.PathLike)
        if not are_paths or given.keys() != {"source", "target"}:
            return False
        return Path(given["target"]) == Path() and (start / given["source"]).resolve() == folder

    files = job.get("files")
    return job | {"files": [e for e in files if not is_copy(e)]} if isinstance(files, list) else job


def _described(folder: Path, path: str, packages: Packages) -> LocalProject:
    is_required = folder in packages.folders and folder not in packages.implied
    project = LocalProject(path, is_required or _is_package(folder, is_locked=packages.is_locked))
    if packages.is_locked or not (file := file_to_build(folder)):
        return project
    return project._replace(
        declared_in=file,
        digest=hashlib.sha256(repr(_build_inputs(folder)).encode()).hexdigest()[:16],
        extras=(extras := packages.extras.get(folder, ())),
        is_optional=not (is_required or extras) and (folder / "requirements.txt").is_file(),
    )


def _build_inputs(folder: Path) -> list[tuple[str, bytes]]:
    """Return the build files, and the lists of packages that they may read, by their paths."""
    inputs: dict[str, bytes] = {}
    patterns = [*BUILD_FILES, *_LISTS]
    for pattern in patterns:  # it grows
        for file in filter(Path.is_file, folder.glob(pattern)):
            text = inputs[file.relative_to(folder).as_posix()] = file.read_bytes()
            names = {each.decode() for each in _NAMED_LIST.findall(text)}
            patterns += {"*/" * n + name for name in names for n in range(3)} - {*patterns}
    return sorted(inputs.items())


def _is_package(folder: Path, *, is_locked: bool) -> bool:
    """Return False for a folder of scripts, whose `pyproject.toml` only lists their needs."""
    tables = tables_of(folder)
    about, tools = tables.get("project", {}), tables.get("tool", {})
    chosen = tools.get("uv", {}).get("package", tools.get("poetry", {}).get("package-mode"))
    if chosen is not None:
        return bool(chosen)
    if "build-system" in tables or (folder / "setup.py").is_file() or "scripts" in about:
        return True
    module = name_of(about.get("name", "")).replace("-", "_")
    has_module = bool(module) and any((each / module).is_dir() for each in (folder, folder / "src"))
    return not is_locked and (has_module or "setuptools" in tools)
