"""Choose the interpreter of a Python job on a Ray worker.

A job without dependencies runs with Ray's own Python and packages. Any other job gets an
environment in `~/.cache/jobd/environments`, which the same installer builds as on a node.
"""

from __future__ import annotations

import hashlib
import importlib.util
import os
import platform
import shutil
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.python import READY, installer_settings, installer_variables
from actors.backends.ray_gateway.wire import Python
from actors.backends.ray_gateway.worker import python_command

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
    is_own = not wanted["versions"] or _is_own_version(wanted["versions"])
    if is_own and not wanted["dependencies"]:
        return None
    python = sys.executable if is_own else wanted["versions"]
    packages = sorted(wanted["dependencies"])
    variables = installer_variables({**os.environ, **job_variables})
    settings = installer_settings(variables)
    digest = hashlib.sha256(repr((sys.version, python, packages, settings)).encode()).hexdigest()
    path = Path.home() / ".cache/jobd/environments" / digest[:32]
    installer = python_command(sys.executable, "actors.backends.python.install")
    return Environment(path, [*installer, str(path), python, *packages], variables)


def has_uv() -> bool:
    """Return whether the installer will find uv."""
    return importlib.util.find_spec("uv") is not None or shutil.which("uv") is not None


def _is_own_version(versions: str) -> bool:
    from packaging.specifiers import SpecifierSet  # Ray depends on it

    return SpecifierSet(versions).contains(platform.python_version().rstrip("+"), prereleases=True)
