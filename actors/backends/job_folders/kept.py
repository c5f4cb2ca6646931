"""Mark, measure and delete the directories in `<data>/work/` that outlive their attempts.

A marker is an empty file with the deadline in its name, so a full disk still accepts it.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors import limits
from actors.backends.disk_users.directories import size_of
from actors.backends.disks.disk import refusing, sync_path
from actors.backends.engines.engine_files import Connect, unlock
from actors.backends.job_folders.secret_files import delete_secret_files
from actors.backends.job_folders.sent_files import SENT
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.backends.spool.spool import attempt_of, directory_name
from actors.core.files.kept import FolderSize, KeptFolder, is_job_folder, is_workspace
from actors.core.files.work_port import (
    ARCHIVE,
    FILES,
    IN_ENGINE,
    LEFT_FOLDER,
    MOUNTED,
    PARTIAL,
    READY,
    Check,
)
from actors.errors import JobdError
from actors.folders.removing import remove_tree

_log: Final = logging.getLogger(__name__)
_WHAT: Final = "the kept folder"
_MARKER: Final = re.compile(
    r"(kept|left|uncollected|protected)-seen-([0-9]+)-until-([0-9]+)"
    r"(?:-work-([0-9]+)-bytes-([0-9]+)-by-(.*))?"
)
_OLD_PROTECTION: Final = "protected"  # the marker of 0.4.0, beside the checkpoints of a job's tasks


class KeptDirectories:
    """Implements `KeptStore`."""

    def __init__(self, work: WorkDirectories, connect: Connect) -> None:
        self._work = work
        self._connect = connect
        self.take = work.take
        self.folders = work.folders

    def has_files(self, name: str) -> bool:
        """Return whether a folder has a working directory that can be read."""
        names = self._work.names(name)
        if is_job_folder(name):
            return FILES in names and (
                SENT in names or any(self._work.path(name).glob(f"{FILES}/*"))
            )
        places = (FILES, MOUNTED, IN_ENGINE, ARCHIVE, LEFT_FOLDER)
        return READY in names and not names.isdisjoint(places)

    def exists(self, name: str) -> bool:
        """Return whether a folder is there."""
        old = _old_part(self._work, name)
        return self._work.path(name).exists() or (old is not None and old.exists())

    def is_in_engine(self, name: str) -> bool:
        """Return whether a folder's files are in a volume of the container engine."""
        return IN_ENGINE in self._work.names(name)

    def marker(self, name: str) -> KeptFolder | None:
        """Return a folder's marker."""
        found = next(filter(None, map(_MARKER.fullmatch, self._work.names(name))), None)
        if found is None:
            is_protected = (old := _old_part(self._work, name)) and old.with_name(
                _OLD_PROTECTION
            ).exists()
            return _protected(name, 0) if is_protected else None
        kind, seen_ms, until_ms, work_ms, size_bytes, used_by = found.groups("0")
        return KeptFolder(
            name,
            until_ms=int(until_ms),
            is_uncollected=kind in ("uncollected", "protected"),
            seen_ms=int(seen_ms),
            is_protected=kind == "protected",
            is_left=kind == "left",
            work_ms=int(work_ms),
            size_bytes=int(size_bytes),
            used_by=attempt_of(used_by) or "",
        )

    @refusing(_WHAT)
    def mark(self, folder: KeptFolder) -> None:
        """Delete a folder's secrets and write its marker durably, unless the folder is missing."""
        self.drop_secrets(folder.attempt)
        (self._work.path(folder.attempt) / f"{ARCHIVE}{PARTIAL}").unlink(missing_ok=True)
        _write_marker(self._work, folder)

    @refusing(_WHAT)
    def drop_secrets(self, name: str) -> None:
        """Delete the secret files in a folder."""
        delete_secret_files(self._work.path(name))

    @refusing(_WHAT)
    def drop_archive(self, attempt: str) -> None:
        """Delete the archive of artifacts that have been collected."""
        (self._work.path(attempt) / ARCHIVE).unlink(missing_ok=True)

    def measure(self, names: Collection[str], check: Check) -> dict[str, FolderSize]:
        """Return the size of each folder."""
        in_engine = dict.fromkeys(filter(self.is_in_engine, names), 0)
        problem, sizes = "", {}
        if in_engine:
            try:
                in_engine.update(self._connect().sizes(in_engine))
            except JobdError as error:  # the folders can still be listed and deleted
                problem = error.message
        for name in names:
            parts = filter(None, (self._work.path(name), _old_part(self._work, name)))
            size_bytes = sum(size_of(part, check) for part in parts) + in_engine.get(name, 0)
            is_in_engine = name in in_engine
            sizes[name] = FolderSize(size_bytes, is_in_engine, problem if is_in_engine else "")
        return sizes

    @refusing(_WHAT)
    def delete(self, name: str, check: Check) -> None:
        """Delete a folder. If the engine is away, the job supervisor or a sweep catches up."""
        assert not is_workspace(name), "no cleaner lists a workspace"
        if self.is_in_engine(name):
            try:
                self._connect().drop(name)
            except JobdError as error:
                _log.warning("the volume of %s will be removed later: %s", name, error.message)
        if old := _old_part(self._work, name):
            unlock(old, self._connect, check)
            remove_tree(old, check)
            if not any(old.parent.glob("[0-9]*")):
                remove_tree(old.parent)
        if is_job_folder(name):
            unlock(self._work.path(name), self._connect, check)
        self._work.discard(name, check)

    @refusing(_WHAT)
    def empty_trash(self, check: Check) -> None:
        """Finish the deletions that were interrupted."""
        unlock(self._work.trash, self._connect, check)
        self._work.empty_trash(check)


@refusing(_WHAT)
def protect_folder(work: WorkDirectories, name: str, now_ms: int) -> None:
    """Keep a folder until a user deletes it. Its attempt may still be running."""
    _write_marker(work, _protected(name, now_ms))


def _protected(name: str, now_ms: int) -> KeptFolder:
    until_ms = now_ms + limits.UNCOLLECTED_KEEP_S * 1000  # from which listings derive its age
    return KeptFolder(name, until_ms, is_uncollected=True, seen_ms=now_ms, is_protected=True)


def _old_part(work: WorkDirectories, name: str) -> Path | None:
    """Return the checkpoint of a job folder, if it is in the layout of 0.4.0."""
    if is_job_folder(name) and (checkpoint := work.checkpoint(name)).parent != work.path(name):
        return checkpoint
    return None


def _write_marker(work: WorkDirectories, folder: KeptFolder) -> None:
    name = folder.attempt
    directory = work.create(name) if _old_part(work, name) else work.path(name)
    marker = directory / _name_of(folder)
    with suppress(FileNotFoundError):
        for earlier in filter(_MARKER.fullmatch, work.names(name)):
            (directory / earlier).rename(marker)
        marker.touch()
        sync_path(directory)


def _name_of(folder: KeptFolder) -> str:
    kind = "uncollected" if folder.is_uncollected else "left" if folder.is_left else "kept"
    if folder.is_protected:
        kind = "protected"
    name = f"{kind}-seen-{folder.seen_ms}-until-{folder.until_ms}"
    if not (folder.work_ms or folder.size_bytes or folder.used_by):
        return name
    used_by = folder.used_by and directory_name(folder.used_by)
    return f"{name}-work-{folder.work_ms}-bytes-{folder.size_bytes}-by-{used_by}"
