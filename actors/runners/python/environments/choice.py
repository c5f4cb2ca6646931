"""Choose the environment that a job needs, and the programs and variables that prepare it."""

from __future__ import annotations

import fcntl
import os
import sys
from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from actors.core.python.local_projects import projects_in
from actors.core.python.variables import (
    BUILD_VARIANT,
    CONSTRAINTS,
    DEPLOYER_PYTHON,
    INSTALLER_FILES,
    LOCAL_PROJECTS,
    PREFERRED_PYTHON,
    PREVIOUS_ENVIRONMENTS,
    PROJECT_FOLDER,
    PROJECT_ORIGIN,
    PROJECT_PYTHON,
    PYLOCK,
    REQUIREMENTS,
    WITH_CLIENT,
)
from actors.core.supervisor.build_variables import build_variables, shapes_builds
from actors.model.notice import Notice
from actors.runners.python import READY
from actors.runners.python.environments.interpreters import (
    is_own_version,
    preferred_versions,
    python_notices,
    python_version,
)
from actors.runners.python.environments.skipped import SETTLED, skipped_steps
from actors.runners.python.environments.source_builds import suits
from actors.runners.python.environments.versions import (
    changed_versions,
    installed_versions,
    previous_environments,
    record_use,
)

THIN: Final = "environment"  # the folder of a command's thin environment, in its attempt's folder
_PREVIOUS: Final = 20  # a new environment takes its versions from this many earlier ones
_OF_SYSTEM: Final = ("PATH", "HOME", "LANG", "SSL_CERT_FILE", "SSL_CERT_DIR")
_PASSED: Final = (*_OF_SYSTEM, *INSTALLER_FILES, DEPLOYER_PYTHON)


class Needs(NamedTuple):
    """A job's packages and its specifier for Python, with its variables and working directory."""

    dependencies: Sequence[str]
    versions: str
    variables: Mapping[str, str]
    cwd: str
    is_command: bool
    inherited: Collection[str] = ()  # the names of the variables from its node
    secrets: Collection[str] = ()  # the names of the variables with secrets


class Step(NamedTuple):
    """A module to run in JobD's own interpreter, which builds the environment at `path`."""

    module: str
    path: Path
    arguments: tuple[str, ...]
    variables: dict[str, str]
    outcome: Callable[[], str]  # describes its success for the log


class Environment(NamedTuple):
    """An environment that may not exist yet, and the variables that its installation gets."""

    path: Path
    python: str  # an interpreter, or the versions that uv may choose from
    packages: tuple[str, ...]
    variables: dict[str, str]
    project: str = ""  # identifies the project of the job that needs it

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
        if LOCAL_PROJECTS in self.variables and not (self.path / SETTLED).exists():
            return False  # a command can afford another try, unlike each call of a function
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
        variables = dict(self.variables)
        if self.project and (previous := previous_environments(self.path.parent, self.project)):
            variables[PREVIOUS_ENVIRONMENTS] = " ".join(path.name for path in previous[-_PREVIOUS:])
        return Step("actors.runners.python.install", self.path, arguments, variables, self._outcome)

    def _outcome(self) -> str:
        count = len(installed_versions([self.path]))
        noun = "package" if count == 1 else "packages"
        return f"installed {count} {noun} for Python {python_version(self.path)}"

    def thin(self, path: Path) -> Step:
        """Return the step that builds a command's own environment over it."""
        module = "actors.runners.python.environments.thin"
        return Step(module, path, (str(self.path),), self.variables, lambda: "prepared the project")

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

    An environment with links to JobD lasts only as long as that `installation`, which names
    its path and its release. Ask again after an installation, which may lead to a variant.
    """
    is_own = is_own_version(needs.versions)
    preferred = preferred_versions(needs.variables.get(PROJECT_PYTHON, ""), needs.versions)
    has_packages = needs.dependencies or needs.variables.get(REQUIREMENTS)
    if is_own and not (has_packages or preferred or needs.is_command):
        return None
    variables = installer_variables(needs.variables)
    python, packages = sys.executable if is_own else needs.versions, sorted(needs.dependencies)
    settings = sorted(e for e in variables.items() if e[0].startswith(("UV_", *INSTALLER_FILES)))
    if preferred:
        variables[PREFERRED_PYTHON] = preferred
        settings.append((PREFERRED_PYTHON, preferred))
    owner: object = (installation, python)
    if needs.is_command:
        projects = variables[LOCAL_PROJECTS] = needs.variables.get(LOCAL_PROJECTS) or "[]"
        settings += [(LOCAL_PROJECTS, repr(e)) for e in projects_in(projects) if e.declared_in]
        variables[PROJECT_FOLDER] = needs.cwd
        variables[WITH_CLIENT] = needs.variables.get(WITH_CLIENT, "")
        real = os.path.realpath(python) if is_own else python
        owner = ("command", owner if variables[WITH_CLIENT] else real)
    for name in filter(variables.get, INSTALLER_FILES):  # the installer runs in another directory
        variables[name] = str(Path(needs.cwd, variables[name]))
    path = folder / _digest(sys.version, owner, packages, settings)
    plain = Environment(path, python, tuple(packages), variables)
    return _with_job_variables(plain, needs)


def _with_job_variables(plain: Environment, needs: Needs) -> Environment:
    """Return the shared environment, unless its packages were built with other variables."""
    passed = build_variables(needs.variables, needs.inherited, needs.secrets)
    names = sorted(filter(shapes_builds, passed.keys() - plain.variables.keys()))
    digest = _digest([(name, passed[name]) for name in names])
    variant = " ".join((digest, *names)) if names else ""
    variables = passed | plain.variables | {BUILD_VARIANT: variant}
    project = needs.variables.get(PROJECT_ORIGIN, "")
    shared = _for_project(plain._replace(variables=variables), project)
    is_installed = (shared.path / READY).exists()
    if is_installed and suits(shared.path, variant):
        return shared
    path = plain.path.with_name(_digest(plain.path.name, digest))
    same_versions = {PREVIOUS_ENVIRONMENTS: plain.path.name}
    own = _for_project(plain._replace(path=path, variables=variables | same_versions), project)
    return own if is_installed or (own.path / READY).exists() else shared


def _for_project(shared: Environment, project: str) -> Environment:
    """Give a project its own environment if sharing would change any project's versions."""
    if not project.isalnum():
        return shared
    shared = shared._replace(project=project)
    if shared.variables.get(PYLOCK):
        return shared
    own = shared._replace(path=shared.path.with_name(_digest(shared.path.name, project)))
    if own.path.exists():
        return own
    if (shared.path / READY).exists():
        return own if changed_versions(shared.path, project) else shared
    # The new environment would have this project's earlier versions.
    return own if previous_environments(shared.path.parent, project) else shared


def _digest(*parts: object) -> str:
    import hashlib  # it loads OpenSSL, which most job supervisors never need

    return hashlib.sha256(repr(parts).encode()).hexdigest()[:32]


def enter(needs: Needs, environment: Environment | None) -> list[Notice | str]:
    """Record that a job gets an environment. Return its notices and notes. Raises OSError."""
    local_python = needs.variables.get(PROJECT_PYTHON, "")
    if environment is None:
        return [*python_notices(local_python, None)]
    notes = [*python_notices(local_python, environment.path), *skipped_steps(environment.path)]
    if environment.project:
        if changes := changed_versions(environment.path, environment.project):
            notes.append(f"these packages of the project have changed: {', '.join(changes)}")
        record_use(environment.path, environment.project)
    return notes


def installer_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables of a job that the installer of its environment gets."""
    return {
        name: value
        for name, value in environment.items()
        if name in _PASSED or name.startswith("UV_") or name.upper().endswith("_PROXY")
    }
