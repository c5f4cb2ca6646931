"""Let inotify name the files that a call has written, so that a warm call needn't check all.

Later calls may need a file that a call has left in its worker, so the file stays there. The call's
own folder gets a hard link, which outlives the worker however that ends.
"""

from __future__ import annotations

import ctypes
import os
import select
import struct
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final

from actors.runners.python.sent_files import SQLITE_LOG, SentFiles, version_of

_CHANGES: Final = 0x2 | 0x8 | 0x40 | 0x80 | 0x200  # MODIFY, CLOSE_WRITE, MOVED_FROM and _TO, DELETE
_CREATE: Final = 0x100
_OVERFLOW: Final = 0x4000
_IS_FOLDER: Final = 0x4000_0000
_EVENT: Final = struct.Struct("iIII")
_READ_BYTES: Final = 64 * 1024
_SQLITE_INDEX: Final = "-shm"  # even a reader writes it


class WatchedFiles(SentFiles):
    """The files of a reused worker. If inotify is at its limits, all of them are checked."""

    def __init__(self, libc: ctypes.CDLL, *, has_cwd: bool) -> None:
        super().__init__()
        self._libc = libc
        self._fd: int = -1 if has_cwd else libc.inotify_init1(os.O_CLOEXEC)
        self._watched: dict[int, str] = {}
        self._suspected: set[str] = set()  # the guarded files that events have named
        self._suspects_all = False
        self._written: set[str] = set() if has_cwd else {self._top}  # other files, and folders
        self._known: dict[str, object] = {}  # the versions of the files that no call has written
        self._linked: dict[str, int] = {}  # the inodes of those that a call's folder has
        self._poll = select.poll()
        if self._fd >= 0:
            self._poll.register(self._fd, select.POLLIN)
        self.adopt_written()

    def adopt_written(self) -> None:
        """Let the worker own the files so far, since the next worker gets or writes them too."""
        self._read_events()
        self._known |= {path: version_of(path) for path in self._take_written()}

    def link_written(self, folder: str) -> None:
        """After `check`, give a call's folder each file that no earlier call has written."""
        for path in (*self._take_written(), *self.changed):
            version = version_of(path)
            if version is None or version == self._known.get(path):
                continue
            if path.endswith(SQLITE_LOG) and not version[1]:  # a reader has created it
                continue
            link = folder + path.removeprefix(self._top)
            with suppress(OSError):
                # An earlier link has the new contents too, until its folder is deleted.
                if version[0] == self._linked.get(path) and os.lstat(path).st_nlink > 1:
                    continue
                os.makedirs(link.rpartition("/")[0], exist_ok=True)  # noqa: PTH103
                os.link(path, link, follow_symlinks=False)
                self._linked[path] = version[0]

    def _take_written(self) -> Iterator[str]:
        """Yield the unguarded files that may have been written, and watch any new folders."""
        paths, self._written = list(self._written), set()
        while paths:
            if (path := paths.pop()) in self._versions:
                continue
            if not _is_folder(path):
                if not path.endswith(_SQLITE_INDEX):
                    yield path
            elif not path.endswith("/__pycache__"):
                watch = self._libc.inotify_add_watch(
                    self._fd, os.fsencode(path), _CHANGES | _CREATE
                )
                self._watched[watch] = path
                with suppress(OSError):
                    paths += (f"{path}/{name}" for name in os.listdir(path))  # noqa: PTH208

    def _suspects(self) -> Iterable[str]:
        self._read_events()
        suspected, self._suspected = self._suspected, set()
        suspects_all, self._suspects_all = self._suspects_all, False
        return self._versions if suspects_all else suspected

    def _read_events(self) -> None:
        if -1 in self._watched:
            self._distrust_events()
        while self._poll.poll(0) == [(self._fd, select.POLLIN)]:
            events, at = os.read(self._fd, _READ_BYTES), 0
            while at < len(events):
                watch, mask, _, size = _EVENT.unpack_from(events, at)
                at += _EVENT.size + size
                name = os.fsdecode(events[at - size : at].rstrip(b"\0"))
                if mask & _OVERFLOW:
                    self._distrust_events()
                elif name:
                    self._note(f"{self._watched[watch]}/{name}", mask)
            if at < _READ_BYTES // 2:  # a thread may keep writing
                break

    def _note(self, path: str, mask: int) -> None:
        self._written.add(path)
        if (guarded := path.removesuffix(SQLITE_LOG)) in self._versions:
            self._suspected.add(guarded)
        if mask & _IS_FOLDER and not mask & _CREATE:  # its files move without events of their own
            self._suspects_all = True

    def _distrust_events(self) -> None:
        self._suspects_all = True
        self._written.add(self._top)


def _is_folder(path: str) -> bool:
    return os.path.isdir(path) and not os.path.islink(path)  # noqa: PTH112, PTH114
