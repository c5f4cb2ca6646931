"""A node's checkpoint directories, `<data>/checkpoints/<job>/<task>`.

The node's job supervisors create them.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.disk import refusing, sync_path
from actors.backends.disk_users.directories import size_of
from actors.core.files.kept import Selection
from actors.core.files.patterns import Patterns
from actors.errors import NotFound, Unavailable
from actors.folders.in_place import ArchiveInPlace, FolderInPlace, InPlace, OpenArchive
from actors.folders.packing import Progress
from actors.folders.removing import remove_tree
from actors.model import keys
from actors.model.ids import is_id

_PROTECTED: Final = "protected"


class CheckpointDirectories:
    """Those below one directory."""

    def __init__(self, root: Path) -> None:
        self._root = root

    def all(self) -> frozenset[tuple[str, int]]:
        """Return the job and the task of each, except for those that are protected."""
        return frozenset(
            (path.parent.name, int(path.name))
            for path in self._root.glob("*/*")
            if is_id(path.parent.name) and path.name.isdecimal()
            if not path.with_name(_PROTECTED).exists()
        )

    @refusing("the checkpoints")
    def protect(self, job_id: str) -> None:
        """Keep a job's checkpoints although the cluster doesn't know them."""
        with suppress(FileNotFoundError):
            (self._root / job_id / _PROTECTED).touch()
            sync_path(self._root / job_id)

    def protected(self, job_id: str) -> list[int]:
        """Return the tasks of a job whose checkpoints are protected."""
        names = [path.name for path in (self._root / job_id).glob("*")] if is_id(job_id) else []
        return [int(name) for name in names if name.isdecimal()] if _PROTECTED in names else []

    @refusing("the checkpoints")
    def delete(self, job_id: str, task: int | None = None) -> None:
        """Delete a task's checkpoint, or all of a job's. A repeat has no effect."""
        job = self._root / job_id
        remove_tree(job if task is None else job / str(task))
        with suppress(OSError):  # others of its job are there
            job.rmdir()

    def has(self, job_id: str, task: int, may_be_empty: bool) -> bool:
        """Return whether a checkpoint is there."""
        try:
            return any((self._root / job_id / str(task)).iterdir()) or may_be_empty
        except OSError as error:
            return isinstance(error, PermissionError)  # a container may have locked us out

    def sizes(self) -> dict[str, int]:
        """Return the space that the checkpoints of each job take."""
        return {path.name: size_of(path) for path in self._root.glob("*") if is_id(path.name)}

    @refusing("the checkpoint")
    def open(
        self,
        selection: Selection,
        progress: Progress,
        through_engine: Callable[[Path], OpenArchive],
    ) -> InPlace:
        """Read the selected files once, and return their set."""
        path = self._root / selection.checkpoint / str(keys.attempt_parts(selection.attempt)[1])
        if path.is_symlink() or not path.is_dir():
            raise NotFound("the job's checkpoint is no longer on its node")
        patterns = Patterns(selection.patterns)
        if _has_private_files(path):
            with suppress(Unavailable):  # the download then names the unreadable files
                return ArchiveInPlace(through_engine(path), patterns, progress)
        return FolderInPlace(path, patterns, progress)


def _has_private_files(top: Path) -> bool:
    """Return whether a container has left files that only its user can read, like safetensors."""
    paths = (Path(folder, name) for folder, dirs, files in os.walk(top) for name in dirs + files)
    return not all(path.is_symlink() or os.access(path, os.R_OK) for path in paths)
