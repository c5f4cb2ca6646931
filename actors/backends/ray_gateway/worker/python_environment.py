"""Choose the interpreter of a Python job on a Ray worker.

A job without dependencies runs with Ray's own Python and packages. Any other job gets an
environment in `~/.cache/jobd/environments`, which the same installer builds as on a node.
"""

from __future__ import annotations

import hashlib
import os
import platform
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.python import READY, installer_settings, installer_variables
from actors.backends.ray_gateway.wire import Python
from actors.backends.ray_gateway.worker import cache_folder, python_command
from actors.backends.ray_gateway.worker.own_packages import has_msgspec
from actors.core.python.variables import CONVERT, REQUIREMENTS

NO_UV: Final = (
    "the Ray worker needs uv to install a job's dependencies; run `pip install uv` on the workers, "
    "or install the packages there and leave `dependencies` out"
)


class Environment(NamedTuple):
    """An environment that may not exist yet, and the command that builds it."""

    path: Path
    installer: list[str]
    variables: dict[str, str]

    def use(self) -> bool:
        """Return whether it is installed, and if so, record that it is still in use."""
        try:
            os.utime(self.path / READY)
        except FileNotFoundError:
            return False
        return (self.path / "bin/python").exists()


def environment_of(wanted: Python, job_variables: Mapping[str, str]) -> Environment | None:
    """Return the environment that a job needs, or None if Ray's interpreter will do."""
    is_own = _is_own_version(wanted["versions"])
    if is_own and not (wanted["dependencies"] or job_variables.get(REQUIREMENTS)):
        return None
    python = sys.executable if is_own else wanted["versions"]
    packages = sorted(wanted["dependencies"])
    variables = installer_variables({**os.environ, **job_variables})
    settings = installer_settings(variables)
    digest = hashlib.sha256(repr((sys.version, python, packages, settings)).encode()).hexdigest()
    path = cache_folder("environments") / digest[:32]
    installer = python_command(sys.executable, "actors.backends.python.install")
    return Environment(path, [*installer, str(path), python, *packages], variables)


def lacks_msgspec(wanted: Python, job_variables: Mapping[str, str]) -> bool:
    """Return whether a job needs msgspec, and neither has it nor gets it with its environment."""
    is_listed = any(each.startswith("msgspec") for each in wanted["dependencies"])
    is_needed = CONVERT in job_variables and _is_own_version(wanted["versions"])
    return is_needed and not is_listed and not has_msgspec()


def _is_own_version(versions: str) -> bool:
    if not versions:
        return True
    from packaging.specifiers import SpecifierSet  # Ray depends on it

    return SpecifierSet(versions).contains(platform.python_version().rstrip("+"), prereleases=True)
