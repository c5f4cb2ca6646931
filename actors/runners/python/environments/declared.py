"""Install a job's listed packages together with the dependencies that its local projects declare.

The environment is the working directory. All functions raise UvError.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

from actors.core.python.install_settings import InstallSettings, Table, toml_text
from actors.core.python.local_projects import projects_in
from actors.core.python.variables import LOCAL_PROJECTS, PROJECT_FOLDER
from actors.runners.python.environments import skipped
from actors.runners.python.environments.local_builds import install_local, without_egg_info
from actors.runners.python.environments.resolution import Request, can_resolve, resolve
from actors.runners.python.environments.uv import UvError


class _Declaration(NamedTuple):
    """A `pyproject.toml` or a `setup.py`. The job can run without an optional one."""

    file: Path
    is_optional: bool
    extras: tuple[str, ...] | None = None  # None: the client has already applied the extras


def install_with_declared(listed: Request, settings: InstallSettings) -> None:
    """Resolve everything at once, as a shell would, or else one project after the other."""
    listed = _with(listed, _written(settings.required, is_optional=False))
    declarations = [*_written(settings.optional, is_optional=True), *_to_build()]
    with ExitStack() as folders:
        for declaration in declarations:
            folders.enter_context(without_egg_info(declaration.file.parent))
        if declarations and _have_same_extras(declarations):
            with suppress(UvError):
                resolve(_with(listed, declarations))
                return
            sys.stderr.write("Installing the listed packages first instead\n")
        resolve(listed)
        _add_in_turn(listed, declarations)


def retry_declared(listed: Request, settings: InstallSettings) -> None:
    """Add the dependencies that an installation may have skipped. A failure is only recorded."""
    listed = _with(listed, _written(settings.required, is_optional=False))
    built = [declaration for declaration in _to_build() if declaration.is_optional]
    Path(skipped.DEPENDENCIES).unlink(missing_ok=True)
    _add_in_turn(listed, [*_written(settings.optional, is_optional=True), *built])


def _add_in_turn(listed: Request, declarations: Sequence[_Declaration]) -> None:
    """Add each project's dependencies. Its build can now import the listed packages."""
    for declaration in declarations:
        request = _with(listed, [declaration])
        try:
            install_local(Path.cwd(), declaration.file.parent, request.arguments())
        except UvError:
            if not declaration.is_optional:
                raise
            is_conflict = _conflicts(listed, declaration)
            Path(skipped.CONFLICT if is_conflict else skipped.DEPENDENCIES).touch()
            continue
        if declaration.extras is None:  # its bounds hold for the other projects too
            listed = request


def _conflicts(listed: Request, declaration: _Declaration) -> bool:
    """Return whether the dependencies are available, but not together with the listed packages."""
    alone = _with(Request(left_out=listed.left_out), [declaration])
    together = _with(listed._replace(constraints=()), [declaration])
    with without_egg_info(declaration.file.parent):
        return can_resolve(alone) and not can_resolve(together)


def _have_same_extras(declarations: Sequence[_Declaration]) -> bool:
    """Return whether one command will do, given that uv applies each extra to all projects."""
    return len({declaration.extras for declaration in declarations} - {None}) <= 1


def _with(request: Request, declarations: Sequence[_Declaration]) -> Request:
    for declaration in declarations:
        extras = [f"--extra={name}" for name in declaration.extras or ()]
        request = request.with_options(("--requirement", str(declaration.file), *extras))
    return request


def _written(projects: Sequence[Table], *, is_optional: bool) -> list[_Declaration]:
    declarations = []
    for number, tables in enumerate(projects):
        file = Path("optional" if is_optional else "required", str(number), "pyproject.toml")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(toml_text(tables), "utf-8")
        declarations.append(_Declaration(file, is_optional))
    return declarations


def _to_build() -> list[_Declaration]:
    """Return the local projects of a command whose dependencies only a build can list."""
    declarations = []
    for project in projects_in(os.environ.get(LOCAL_PROJECTS, "[]")):
        if project.declared_in:
            file = Path(os.environ[PROJECT_FOLDER], project.path, project.declared_in)
            declarations.append(_Declaration(file, project.is_optional, tuple(project.extras)))
    return declarations
