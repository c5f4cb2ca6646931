"""Pass a job folder's files from one user to the next, whoever has written them.

A node without root can't change the files of a container's user, so its engine does that. Contents
and modification times stay, and only the node's user can enter the folder around them.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final, NamedTuple, Protocol

from actors.core.files.saved_state import CHECKPOINT
from actors.core.files.work_port import FILES, Check
from actors.folders.walking import Found, Skipped, is_folder, walk

SPARE_NAME: Final = "changing"  # in a job folder; the engine may leave a hard link there


class Access(NamedTuple):
    """The owner and the permission bits of a file or a folder."""

    uid: int
    gid: int
    mode: int


Changes = Sequence[tuple[Found, Access]]
ChangeAccess = Callable[[Path, Changes], None]  # below a job folder


class AccessChanger(Protocol):
    """An engine that changes other users' files."""

    def change_access(self, directory: Path, changes: Changes) -> None:
        """Set the owners below a directory, and perhaps the modes. Keep the times."""


def take_back(folder: Path, by_engine: ChangeAccess, check: Check) -> None:
    """Give a folder's files to the node's user, and hide them from all others."""
    uid, gid = os.geteuid(), os.getegid()

    def wanted(found: Found, now: Access) -> Access:
        if found.path in (FILES, CHECKPOINT):
            return Access(uid, gid, 0o700)
        return now if now.uid == uid else Access(uid, gid, now.mode)

    _change(folder, lambda _: True, wanted, by_engine, check)


def open_to_all(folder: Path, by_engine: ChangeAccess, check: Check) -> None:
    """Let any user of a container read and change a folder's files."""

    def wanted(found: Found, now: Access) -> Access:
        if not is_folder(found.stat) and found.stat.st_nlink > 1:  # it may be in a cache too
            return now
        return now._replace(mode=now.mode | (0o777 if now.mode & stat.S_IXUSR else 0o666))

    _change(folder, lambda _: True, wanted, by_engine, check)


def open_to_node(
    folder: Path, is_wanted: Callable[[str], bool], by_engine: ChangeAccess, check: Check
) -> bool:
    """Let the node read some paths in a working directory. Return whether any was private.

    `is_wanted` must accept the folders that lead to those paths too.
    """

    def is_searched(path: str) -> bool:
        top, _, inner = path.partition("/")
        return top == FILES and (not inner or is_wanted(inner))

    def wanted(found: Found, now: Access) -> Access:
        needed = os.R_OK | os.X_OK * is_folder(found.stat)
        if now.uid == os.geteuid() or os.access(found.source, needed):
            return now
        return now._replace(mode=now.mode | needed * 0o011)

    return _change(folder, is_searched, wanted, by_engine, check)


def _change(
    folder: Path,
    is_searched: Callable[[str], bool],
    wanted: Callable[[Found, Access], Access],
    by_engine: ChangeAccess,
    check: Check,
) -> bool:
    """Return whether anything had to change."""

    def keep(path: str, _is_a_folder: bool) -> bool:
        check()
        return path.partition("/")[0] in (FILES, CHECKPOINT) and is_searched(path)

    tried: set[str] = set()
    while True:  # a round may open further folders
        hidden: list[Skipped] = []
        changes = []
        for found in walk(folder, keep=keep, skipped=hidden):
            status = found.stat
            if found.path in tried or not (is_folder(status) or stat.S_ISREG(status.st_mode)):
                continue
            now = Access(status.st_uid, status.st_gid, status.st_mode & 0o1777)
            if (access := wanted(found, now)) != now:
                changes.append((found, access))
        tried.update(found.path for found, _ in changes)
        if refused := [change for change in changes if not _change_directly(*change)]:
            _change_by_engine(folder, refused, by_engine)
        if not (changes and hidden):
            return bool(tried)


def _change_by_engine(folder: Path, changes: Changes, by_engine: ChangeAccess) -> None:
    """Docker sets no mode through a link, so the node owns each file for a moment."""
    uid = os.geteuid()
    try:
        by_engine(folder, [(found, access._replace(uid=uid)) for found, access in changes])
        for found, access in changes:
            Path(found.source).chmod(access.mode)
            os.utime(found.source, ns=(found.stat.st_mtime_ns,) * 2)  # Podman rounds it
        if others := [(found, access) for found, access in changes if access.uid != uid]:
            by_engine(folder, others)
    finally:
        (folder / SPARE_NAME).unlink(missing_ok=True)


def _change_directly(found: Found, access: Access) -> bool:
    try:
        if found.stat.st_uid != access.uid:
            os.lchown(found.source, access.uid, access.gid)
        Path(found.source).chmod(access.mode)
    except PermissionError:
        return False
    return True
