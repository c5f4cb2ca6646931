"""Name the virtual environment of a Python job.

    <data>/python/environments/<uid>/
        cache/          uv's downloads
        <digest>/       an environment; its file `ready` is touched whenever a job uses it

Each user has separate environments, so that no job can change the packages of another user's jobs.
Isolated jobs have the folder `isolated`.
"""

from __future__ import annotations

import hashlib
import os
import platform
import pwd
import sys
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from actors.backends.job_supervisor.attempt import Attempt
from actors.backends.job_supervisor.commands.spawn import Plan
from actors.backends.job_supervisor.spool import PASSABLE
from actors.backends.python import READY, installer_settings, installer_variables
from actors.core.python.variables import INSTALLER_FILES, REQUIREMENTS
from actors.core.supervisor.launch import Isolation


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

    def make_folder(self, user: pwd.struct_passwd | None) -> None:
        """Create the folder for the environments of a user. Raises OSError."""
        folder = self.path.parent
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        if user is not None:
            os.chown(folder, user.pw_uid, user.pw_gid)
            folder.parent.chmod(PASSABLE)


def environment_of(attempt: Attempt, plan: Plan) -> Environment | None:
    """Return the environment that an attempt needs, or None if the node's interpreter will do."""
    wanted = attempt.launch.python
    assert wanted is not None, "only Python jobs have environments"
    is_own = not wanted.versions or _is_own_version(wanted.versions)
    if is_own and not (wanted.dependencies or plan.environment.get(REQUIREMENTS)):
        return None
    variables = installer_variables(plan.environment)
    python, packages = sys.executable if is_own else wanted.versions, sorted(wanted.dependencies)
    settings = installer_settings(variables)
    identity = (sys.version, __file__, python, packages, settings)
    digest = hashlib.sha256(repr(identity).encode()).hexdigest()[:32]
    uid = plan.user.pw_uid if plan.user is not None else os.geteuid()
    folder = Path(attempt.directory).parents[1] / f"environments/{uid}"
    if attempt.launch.isolation is not None:
        folder = Path(isolated_environments(attempt.launch.isolation))
    path = folder / digest
    for name in filter(variables.get, INSTALLER_FILES):  # the installer runs in another directory
        variables[name] = str(Path(plan.cwd, variables[name]))
    return Environment(path, python, tuple(packages), variables)


def isolated_environments(isolation: Isolation) -> str:
    """Return the folder with the environments of isolated jobs."""
    return f"{isolation.data}/python/environments/isolated"


@lru_cache(maxsize=64)
def _is_own_version(versions: str) -> bool:
    from packaging.specifiers import SpecifierSet

    return SpecifierSet(versions).contains(platform.python_version().rstrip("+"), prereleases=True)
