"""Find the versions that a project had before, so that a new requirement doesn't change them.

Projects with the same list share an environment. So each project that uses an environment has a
mark beside it, `<environment>.<project>.used`, whose time is that of the latest use.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.python.distributions import OWN_DISTRIBUTIONS, name_of

_SUPPLIED: Final = ("pip", *OWN_DISTRIBUTIONS)  # their versions aren't the project's choice


def installed_versions(environments: Iterable[Path]) -> dict[str, str]:
    """Return the version of each package, from the last of these environments that has it."""
    versions = {}
    for environment in environments:
        for metadata in metadata_folders(environment):
            name, _, version = metadata.stem.partition("-")
            versions[name_of(name)] = version
    return {name: version for name, version in versions.items() if name not in _SUPPLIED}


def metadata_folders(environment: Path) -> list[Path]:
    """Return the folder NAME-VERSION.dist-info of each installed package."""
    try:
        return list(environment.glob("lib/*/site-packages/*.dist-info"))
    except FileNotFoundError:
        return []  # the environment is being deleted


def previous_environments(folder: Path, project: str) -> list[Path]:
    """Return the environments that a project has used, the most recent last."""
    used_ns = {}
    for mark in folder.glob(f"*.{project}.used"):
        with suppress(FileNotFoundError):
            used_ns[folder / mark.name.partition(".")[0]] = mark.lstat().st_mtime_ns
    return sorted(used_ns, key=used_ns.__getitem__)


def changed_versions(environment: Path, project: str) -> list[str]:
    """Describe the versions that change for a project when it first uses an environment."""
    if os.path.lexists(_mark(environment, project)):
        return []
    before = installed_versions(previous_environments(environment.parent, project))
    return [
        f"{name} from {before[name]} to {version}"
        for name, version in sorted(installed_versions([environment]).items())
        if before.get(name, version) != version
    ]


def record_use(environment: Path, project: str) -> None:
    """Make an environment the most recent one of a project."""
    mark = _mark(environment, project)
    try:
        os.utime(mark, follow_symlinks=False)
    except FileNotFoundError:
        with suppress(OSError):  # a full disk must not keep the job from running
            mark.touch(exist_ok=False)


def _mark(environment: Path, project: str) -> Path:
    return environment.with_suffix(f".{project}.used")
