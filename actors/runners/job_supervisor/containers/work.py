"""The working directory of a container, and the `files` in it."""

from __future__ import annotations

import posixpath
from collections.abc import Iterable
from typing import Final

from actors.backends.job_folders.work_files import entries_of
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry
from actors.core.supervisor.launch import Work
from actors.runners.job_supervisor.containers.problems import CannotStartError

WORK: Final = f"/{CONTAINER_WORK}"


def files_of(work: Work | None) -> list[FileEntry]:
    """Return the files that a container starts with. Raises CannotStartError."""
    try:
        return [] if work is None else entries_of(work)
    except OSError as error:
        raise CannotStartError(f"its files can't be read: {error.strerror}", "files") from None


def normal_path(path: str) -> str:
    """Return the shortest absolute form of a path in a container. An empty path is the root."""
    return posixpath.normpath(f"/{path.lstrip('/')}")


def is_within(path: str, folders: Iterable[str]) -> bool:
    """Return whether a normal path is one of these folders, or lies below one of them."""
    return any(f"{path}/".startswith(f"{folder.rstrip('/')}/") for folder in folders)


def moved_to(directory: str, path: str) -> str:
    """Return where a normal path is if a directory takes the place of `WORK`."""
    if not is_within(path, [WORK]):
        return path
    return normal_path(directory + path.removeprefix(WORK))
