"""Find the project to which a folder belongs, so that all clones of a repository agree."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from subprocess import SubprocessError
from typing import Final
from urllib.parse import quote, unquote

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
    if not (identity := identity_of(remote)):
        return here
    return here._replace(repository=_as_text("/".join((*identity, *inner.parts))))


def has_moved(old: Project, folder: Path) -> bool:
    """Return whether a project's place is gone from a folder's repository, or from this machine.

    A project with another remote lives on in that remote, even if its checkout has been deleted.
    """
    place = old.repository or old.folder
    if top := next(filter(is_repository, (folder, *folder.parents)), None):
        whole = project_of(top)
        start = whole.repository if old.repository else whole.folder
        if start and place.startswith(start):
            return _is_gone(top, place.removeprefix(start))
    machine, _, path = old.folder.partition(":")
    if old.repository or machine != this_machine():
        return False
    return _is_gone(Path(), path) and not any(map(_is_bare, Path(path).parents))


def _is_gone(start: Path, path: str) -> bool:
    """Return whether a path from `_as_text` certainly doesn't exist."""
    for each in (path, unquote(path, errors="surrogateescape")):
        try:
            (start / each).lstat()
        except FileNotFoundError:
            continue
        except (OSError, ValueError):
            pass
        return False
    return True


def _is_bare(folder: Path) -> bool:
    """Return whether a folder is a repository without a checkout, which shows no subfolders."""
    return all(os.path.lexists(folder / name) for name in ("HEAD", "objects", "refs"))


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
