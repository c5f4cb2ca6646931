"""Choose the environment that a job needs, and the programs and variables that prepare it."""

from __future__ import annotations

import fcntl
import os
import sys
from collections.abc import Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.python import READY
from actors.core.python.local_projects import projects_in
from actors.core.python.variables import (
    CONSTRAINTS,
    DEPLOYER_PYTHON,
    INSTALLER_FILES,
    LOCAL_PROJECTS,
    PROJECT_FOLDER,
    REQUIREMENTS,
    WITH_CLIENT,
)

THIN: Final = "environment"  # the folder of a command's thin environment, in its attempt's folder
_OF_SYSTEM: Final = ("PATH", "HOME", "LANG", "SSL_CERT_FILE", "SSL_CERT_DIR")
_PASSED: Final = (*_OF_SYSTEM, *INSTALLER_FILES, DEPLOYER_PYTHON)


class Needs(NamedTuple):
    """A job's packages and its specifier for Python, with its variables and working directory."""

    dependencies: Sequence[str]
    versions: str
    variables: Mapping[str, str]
    cwd: str
    is_command: bool


class Step(NamedTuple):
    """A module to run in JobD's own interpreter, which builds the environment at `path`."""

    module: str
    path: Path
    arguments: tuple[str, ...]
    variables: dict[str, str]


class Environment(NamedTuple):
    """An environment that may not exist yet, and the variables that its installation gets."""

    path: Path
    python: str  # an interpreter, or the versions that uv may choose from
    packages: tuple[str, ...]
    variables: dict[str, str]

    @property
    def interpreter(self) -> str:
        """The path of its interpreter."""
        return f"{self.path}/bin/python"

    def use(self) -> bool:
        """Return whether it is installed, and if so, record that it is still in use."""
        try:
            os.utime(self.path / READY, follow_symlinks=False)
        except FileNotFoundError:
            return False
        return os.path.exists(self.interpreter)  # noqa: PTH110 - it is a link to another Python

    def hold(self) -> int:
        """Keep it from being deleted until you close the returned descriptor. Raises OSError."""
        mark = os.open(self.path / READY, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        try:
            fcntl.flock(mark, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except OSError:
            return mark  # the file system has no locks, and `use` has just touched the mark
        return mark

    def installation(self) -> Step:
        """Return the step that builds it."""
        arguments = (self.python, *self.packages)
        return Step("actors.backends.python.install", self.path, arguments, self.variables)

    def thin(self, path: Path) -> Step:
        """Return the step that builds a command's own environment over it."""
        module = "actors.backends.python.environments.thin"
        return Step(module, path, (str(self.path),), self.variables)

    def with_programs(self, path: str) -> str:
        """Return the PATH of a Python job. The programs that it had without packages come first."""
        return f"{path}:{self.path}/bin"

    def activated(self, thin: Path, variables: Mapping[str, str]) -> dict[str, str]:
        """Return the variables of a command in its thin environment."""
        for_uv = {"UV_PROJECT_ENVIRONMENT": str(thin)}
        if Path(self.variables[PROJECT_FOLDER], "pyproject.toml").exists():  # or uv would warn
            for_uv["UV_NO_SYNC"] = "1"
        own = {"VIRTUAL_ENV": str(thin), "PATH": f"{thin}/bin:{variables['PATH']}"}
        if variables.get(CONSTRAINTS):  # the job's value names the installer's copy
            own["UV_CONSTRAINT"] = variables[CONSTRAINTS]
        return for_uv | dict(variables) | own


def environment_of(needs: Needs, folder: Path, installation: str = "") -> Environment | None:
    """Return a job's environment, or None if this interpreter will do. Raises ValueError.

    An environment with links to JobD lasts only as long as that `installation`.
    """
    is_own = is_own_version(needs.versions)
    has_packages = needs.dependencies or needs.variables.get(REQUIREMENTS)
    if is_own and not (has_packages or needs.is_command):
        return None
    import hashlib  # it loads OpenSSL, which most job supervisors never need

    variables = installer_variables(needs.variables)
    python, packages = sys.executable if is_own else needs.versions, sorted(needs.dependencies)
    settings = sorted(e for e in variables.items() if e[0].startswith(("UV_", *INSTALLER_FILES)))
    owner: object = (installation, python)
    if needs.is_command:
        projects = variables[LOCAL_PROJECTS] = needs.variables.get(LOCAL_PROJECTS) or "[]"
        settings += [(LOCAL_PROJECTS, repr(e)) for e in projects_in(projects) if e.declared_in]
        variables[PROJECT_FOLDER] = needs.cwd
        variables[WITH_CLIENT] = needs.variables.get(WITH_CLIENT, "")
        real = os.path.realpath(python) if is_own else python
        owner = ("command", owner if variables[WITH_CLIENT] else real)
    digest = hashlib.sha256(repr((sys.version, owner, packages, settings)).encode()).hexdigest()
    for name in filter(variables.get, INSTALLER_FILES):  # the installer runs in another directory
        variables[name] = str(Path(needs.cwd, variables[name]))
    return Environment(folder / digest[:32], python, tuple(packages), variables)


def installer_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables of a job that the installer of its environment gets."""
    return {
        name: value
        for name, value in environment.items()
        if name in _PASSED or name.startswith("UV_") or name.upper().endswith("_PROXY")
    }


@lru_cache(maxsize=64)
def is_own_version(versions: str) -> bool:
    """Return whether this interpreter fits a specifier, which may be empty."""
    if not versions:
        return True
    import platform

    from packaging.specifiers import SpecifierSet  # Ray depends on it too

    return SpecifierSet(versions).contains(platform.python_version().rstrip("+"), prereleases=True)
