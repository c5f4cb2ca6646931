"""Let inotify name the sent files that may have changed, so that a warm call needn't check all."""

from __future__ import annotations

import ctypes
import os
import select
import struct
from collections.abc import Iterable
from typing import Final

from actors.backends.python.sent_files import SentFiles

_CHANGES: Final = 0x2 | 0x8 | 0x40 | 0x80 | 0x200  # MODIFY, CLOSE_WRITE, MOVED_FROM and _TO, DELETE
_SWEEPING: Final = 0x4000 | 0x4000_0000  # Q_OVERFLOW, ISDIR
_EVENT: Final = struct.Struct("iIII")
_READ_BYTES: Final = 64 * 1024


class WatchedFiles(SentFiles):
    """The sent files of a reused worker. If inotify is at its limits, all of them are checked."""

    def __init__(self, libc: ctypes.CDLL) -> None:
        super().__init__()
        self._fd: int = libc.inotify_init1(os.O_CLOEXEC) if self._versions else -1
        self._watched: dict[int, str] = {
            libc.inotify_add_watch(self._fd, os.fsencode(folder), _CHANGES): folder
            for folder in self._folders
        }
        self._poll = select.poll()
        if self._fd >= 0:
            self._poll.register(self._fd, select.POLLIN)

    def _suspects(self) -> Iterable[str]:
        paths, needs_all = set(), -1 in self._watched
        while self._poll.poll(0) == [(self._fd, select.POLLIN)]:
            events, at = os.read(self._fd, _READ_BYTES), 0
            while at < len(events):
                watch, mask, _, size = _EVENT.unpack_from(events, at)
                at += _EVENT.size + size
                name = os.fsdecode(events[at - size : at].rstrip(b"\0"))
                paths.add(f"{self._watched.get(watch)}/{name}")
                needs_all |= bool(mask & _SWEEPING)
            if at < _READ_BYTES // 2:  # a thread may keep writing
                break
        return self._versions if needs_all else self._versions.keys() & paths
