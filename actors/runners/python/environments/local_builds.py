"""Build a command's local projects in its working directory, as `pip install -e` does."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from actors.runners.python.environments.uv import BUILD_TOOLS, UvError, run_uv

# The plugins that take a version from Git read these variables instead, since `.git` isn't sent.
_VERSION_VARIABLES: Final = (
    "PBR_VERSION",
    "PDM_BUILD_SCM_VERSION",
    "POETRY_DYNAMIC_VERSIONING_BYPASS",
    "SETUPTOOLS_SCM_PRETEND_VERSION",
    "UV_DYNAMIC_VERSIONING_BYPASS",
)


def install_local(environment: Path, project: Path, arguments: Sequence[str]) -> bool:
    """Run an installation that builds a project. Return whether that has changed its files.

    Raises UvError.
    """
    variables = dict(os.environ)
    if "--no-deps" in arguments and not (project / ".git").exists():
        variables = dict.fromkeys(_VERSION_VARIABLES, "0.0.0") | variables
    install, before = ("pip", "install", "--python", str(environment)), _times(project)
    with without_egg_info(project):
        try:
            run_uv(*install, *arguments, variables=variables)
        except UvError as error:
            if not error.lacks_module:
                raise
            run_uv(*install, *BUILD_TOOLS)
            run_uv(*install, "--no-build-isolation", *arguments, variables=variables)
    return any(
        before.get(path) != time_ns and ".egg-info/" not in path
        for path, time_ns in _times(project).items()
    )


@contextmanager
def without_egg_info(project: Path) -> Iterator[None]:
    """Delete the metadata that a build leaves, because it would count as written by the job."""
    before = _times(project)
    try:
        yield
    finally:
        for path in _times(project).keys() - before.keys():
            if path.endswith(".egg-info/PKG-INFO"):
                shutil.rmtree(Path(path).parent, ignore_errors=True)


def _times(top: Path) -> dict[str, int]:
    times = {}
    for folder, _, names in os.walk(top):
        for name in names:
            with suppress(OSError):
                times[f"{folder}/{name}"] = os.lstat(f"{folder}/{name}").st_mtime_ns
    return times
