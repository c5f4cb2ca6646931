"""Reach the files of a folder that only the container engine can read or change.

A container's files belong to its user, such as root. A default ACL opens most of them to the node,
but not those with an explicit mode: safetensors writes 0600, and Go creates folders with 0755.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Collection, Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Final, Protocol

from actors.backends.engines.owners import AccessChanger, ChangeAccess
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import Check
from actors.errors import Unavailable
from actors.folders.collecting import artifacts_in
from actors.folders.tar_reader import Readable
from actors.folders.walking import Found, Skipped, is_folder, walk

_log: Final = logging.getLogger(__name__)


class Unlocker(Protocol):
    """Changes the modes of other users' folders."""

    def unlock(self, directory: Path, folders: Mapping[str, int]) -> None:
        """Open some folders below a directory to all users, and keep their times (in ns)."""


class KeptVolumes(Unlocker, AccessChanger, Protocol):
    """The container engine's access to folders. Methods raise JobdError."""

    def archive(self, attempt: str, directory: Path) -> AbstractContextManager[Readable]:
        """Open a tar archive of an attempt's files. `directory` is its directory on the node."""

    def directory_archive(self, directory: Path) -> AbstractContextManager[Readable]:
        """Open a tar archive of a directory that the node's user can't read."""

    def sizes(self, attempts: Collection[str]) -> Mapping[str, int]:
        """Return the size of each attempt's volume."""

    def empty_folders(self, attempt: str, paths: Collection[str]) -> None:
        """Delete everything in some folders of an attempt's volume."""

    def drop(self, attempt: str) -> None:
        """Remove an attempt's volume."""


Connect = Callable[[], KeptVolumes]  # raises Unavailable


def through(connect: Connect) -> ChangeAccess:
    """Return a function that connects to the engine only if it is called. Raises Unavailable."""
    return lambda directory, changes: connect().change_access(directory, changes)


def has_private_files(top: Path, patterns: Patterns, check: Check) -> bool:
    """Return whether the node's user can't read some of the matches in a directory."""
    skipped: list[Skipped] = []
    found = (Path(each.source) for each in artifacts_in(top, patterns, skipped, check))
    paths = (*found, *(top / each.path for each in skipped))
    return not all(os.access(path, os.R_OK, follow_symlinks=False) for path in paths)


def unlock(
    top: Path,
    connect: Callable[[], Unlocker],
    check: Check,
    is_wanted: Callable[[str], bool] = lambda _: True,
) -> None:
    """Let the node change the folders that a job has restricted below a directory."""

    def keep(path: str, is_a_folder: bool) -> bool:
        check()
        return is_a_folder and is_wanted(path)

    tried: set[str] = set()
    while os.access(top, os.R_OK) and is_folder(top.lstat()):  # a round may reveal further folders
        found = walk(top, keep=keep, skipped=[])
        if not (locked := {each.path for each in found if _is_locked(each)} - tried):
            return
        tried |= locked
        own = {path for path in locked if (top / path).lstat().st_uid == os.geteuid()}
        for path in own:
            (top / path).chmod((top / path).stat().st_mode | 0o700)
        try:
            if others := {e: (top / e).lstat().st_mtime_ns for e in sorted(locked - own)}:
                connect().unlock(top, others)
        except Unavailable as error:
            _log.warning("the folders of other users in %s stay locked: %s", top, error.message)
            return


def _is_locked(folder: Found) -> bool:
    return not os.access(folder.source, os.R_OK | os.W_OK | os.X_OK)
