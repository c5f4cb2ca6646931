"""Add a function's project, or else its own package and its Python, to its spec."""

from __future__ import annotations

import ast
import os
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

from actors.core.python.variables import (
    BUILD_RECORD,
    INSTALLER_FILES,
    OWN_PACKAGE,
    PROJECT,
    PROJECT_CHOICES,
    PROJECT_PYTHON,
    PROJECT_ROOT,
)
from actors.errors import Forbidden, InvalidInput
from actors.model.notice import Notice
from jobd.files.choosing.selection import select_modules
from jobd.files.projects.project import code_folder, nearest_project, take_choices, with_defaults
from jobd.functions.clients import blocking_client
from jobd.functions.source import MAIN_GUARDS, Source
from jobd.notices import report_once

OWN_PYTHON: Final = f"{sys.version_info.major}.{sys.version_info.minor}"
_FALSE_IN_JOBS: Final = (*MAIN_GUARDS, "TYPE_CHECKING", "typing.TYPE_CHECKING")


def with_own_code(spec: dict[str, Any], source: Source) -> dict[str, Any]:
    """Return a spec that brings the code around its module. Raises InvalidInput, TypeError."""
    spec = dict(spec)
    project = spec.pop("project", None)
    if not isinstance(project, bool | str | os.PathLike | None):
        raise TypeError(f"`project` must be True or the path of a folder, not {project!r}")
    if project and PROJECT in os.environ and "JOBD_JOB_ID" in os.environ:
        _check_choices(take_choices(spec))
        return with_defaults(spec, _project_of_job(os.environ["JOBD_JOB_ID"]))
    if project:
        file = source.root / source.path
        folder = nearest_project(file) if project is True else (source.root / project).resolve()
        spec["project"] = str(folder)
        if (code := code_folder(folder)) == source.root:
            return spec
        if source.root.resolve().is_relative_to(code.resolve()):  # such as the folder of manage.py
            root = source.root.resolve().relative_to(code.resolve()).as_posix()
            spec = with_defaults(spec, {"environment": {PROJECT_ROOT: root}})
    package, _, rest = source.path.partition("/")
    is_wanted = rest and spec.get("cwd") is None and not _is_chosen(package, spec.get("files"))
    received = source.root / OWN_PACKAGE / package  # a job passes it on to its children
    folder = received if received.is_dir() else source.root / package
    if is_wanted and _imports(source.code, package) and _can_send(folder):
        entry = {"source": str(folder), "target": f"{OWN_PACKAGE}/{package}"}
        return with_defaults(spec, {"files": [entry]})
    return spec


def with_own_python(spec: dict[str, Any]) -> dict[str, Any]:
    """Return a spec that prefers this Python, unless it has a project, a pool or a `python`."""
    placement = spec.get("placement")
    has_pool = spec.get("pool") or (isinstance(placement, dict) and placement.get("pool"))
    # A job may have got its Python from its node, so it passes on only its caller's.
    version = os.environ.get(PROJECT_PYTHON) if "JOBD_JOB_ID" in os.environ else OWN_PYTHON
    if has_pool or "project" in spec or not version:
        return spec
    return with_defaults(spec, {"environment": {PROJECT_PYTHON: version}})


def _check_choices(choices: tuple[str, ...]) -> None:
    if missing := sorted(set(choices).difference(os.environ.get(PROJECT_CHOICES, "").split())):
        raise InvalidInput(
            f"a child gets the packages of this job, which were chosen without {' '.join(missing)}",
            remedy="Give this job the child's `extras` and `groups` too.",
        )


@lru_cache(maxsize=1)
def _project_of_job(job_id: str) -> dict[str, Any]:
    """Return the keys with which a job's children get its project. A job has no lock file."""
    try:
        spec = blocking_client(None).get_job(job_id).spec
    except Forbidden as error:
        raise Forbidden(
            f"this job can't pass its project on to another job, because {error.message}; "
            "submit it with a token that has the scopes `read` and `run`"
        ) from None
    files = []
    for entry in spec.get("files", ()):
        was_sent = entry.get("set") and entry.get("source")
        if was_sent and entry.get("target", "").partition("/")[0] in ("", OWN_PACKAGE):
            files.append({key: entry[key] for key in ("set", "source", "target") if entry.get(key)})
    names = [name for name in spec.get("environment", ()) if name in os.environ]
    return {
        "dependencies": spec["backend"].get("dependencies"),
        "python": spec["backend"].get("python"),
        "files": files,
        "environment": {name: os.environ[name] for name in _shaping_packages(names)},
    }


def _shaping_packages(variables: Iterable[str]) -> list[str]:
    """Return those of this job's variables that have chosen its packages, or built them."""
    of_builds: list[str] = []
    with suppress(OSError):  # the job uses the node's own packages
        of_builds = Path(sys.prefix, BUILD_RECORD).read_text("utf-8").split()[1:]
    prefixes = ("UV_", "SSL_CERT_", PROJECT, *INSTALLER_FILES)
    return [name for name in variables if name.startswith(prefixes) or name in of_builds]


def _is_chosen(package: str, files: Any) -> bool:
    """Return whether `files` is empty, or already says which parts of a package to send."""
    if not isinstance(files, list | tuple):
        return False
    targets = [str(each.get("target")) for each in files if isinstance(each, dict)]
    return not files or any(each == "." or Path(each).parts[:1] == (package,) for each in targets)


@lru_cache(maxsize=64)
def _imports(code: str, package: str) -> bool:
    """Return whether a module imports anything from its own package."""
    names = _imported_names(ast.parse(code))
    return any(name.partition(".")[0] in ("", package) for name in names)


def _imported_names(module: ast.AST) -> Iterator[str]:
    nodes = [module]
    while nodes:
        node = nodes.pop()
        if isinstance(node, ast.ImportFrom):
            yield "." * node.level + (node.module or "")
        elif isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.If) and ast.unparse(node.test) in _FALSE_IN_JOBS:
            nodes += node.orelse
        else:
            nodes += ast.iter_child_nodes(node)


@lru_cache(maxsize=64)
def _can_send(folder: Path) -> bool:
    """A job may not need its package, so a package that can't be sent is only a warning."""
    try:
        return folder.is_dir() and bool(select_modules(folder.resolve()).found)
    except InvalidInput as error:
        text = f"the function's package is not sent: {error.message}"
        remedy = error.remedy or "name the files that the job needs in `files`"
        report_once(Notice("module_not_sent", text, remedy))
        return False
