"""Find the project to which a folder belongs, so that all clones of a repository agree."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from subprocess import SubprocessError
from typing import Final
from urllib.parse import quote

from actors.errors import JobdError
from actors.model.project import Project
from jobd.files.choosing.clones import identity_of
from jobd.files.choosing.repository import is_repository, remotes_of, run_git
from jobd.system.machine import this_machine

_LOCAL_CLONES: Final = 3  # how often a clone of a local clone is followed


def project_of(folder: Path, depth: int = 0) -> Project:
    """Return a folder's project. A clone of a local repository has the project of its original."""
    folder = Path(os.path.realpath(folder))
    here = Project(f"{this_machine()}:{_as_text(folder.as_posix())}")
    top = next(filter(is_repository, (folder, *folder.parents)), None)
    if top is None or not (remote := _remote_of(top)):
        return here
    inner, original = folder.relative_to(top), top / remote.removeprefix("file://")
    if os.path.isdir(original) and depth < _LOCAL_CLONES:  # noqa: PTH112 - never raises
        original = original.parent if original.name == ".git" else original
        return project_of(original / inner, depth + 1)
    return here._replace(repository=_as_text("/".join((*identity_of(remote), *inner.parts))))


def _remote_of(top: Path) -> str:
    """Return the URL of `origin`, or else of the first remote, or ""."""
    with suppress(OSError, SubprocessError):
        names = os.fsdecode(run_git(top, "remote")).split()
        name = "origin" if "origin" in names else next(iter(names), "")
        return name and os.fsdecode(run_git(top, "remote", "get-url", "--", name))
    with suppress(OSError, ValueError, JobdError):  # Git is missing, or has refused
        return next(iter(remotes_of(top)), "")
    return ""


def _as_text(path: str) -> str:
    """Return a printable path that ends with a slash."""
    shown = (each if each.isprintable() else quote(os.fsencode(each)) for each in path)
    return f"{''.join(shown).rstrip('/')}/"
