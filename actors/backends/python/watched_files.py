"""Let inotify name the files that a call has written, so that a warm call needn't check all."""

from __future__ import annotations

import ctypes
import os
import select
import struct
from collections.abc import Iterable
from typing import Final

from actors.backends.python.sent_files import SentFiles
from actors.backends.reports.notice_lines import report
from actors.model.notice import Notice

_CHANGES: Final = 0x2 | 0x8 | 0x40 | 0x80 | 0x200  # MODIFY, CLOSE_WRITE, MOVED_FROM and _TO, DELETE
_CREATE: Final = 0x100
_SWEEPING: Final = 0x4000 | 0x4000_0000  # Q_OVERFLOW, ISDIR
_EVENT: Final = struct.Struct("iIII")
_READ_BYTES: Final = 64 * 1024
_NAMED: Final = 3


class WatchedFiles(SentFiles):
    """The sent files of a reused worker. If inotify is at its limits, all of them are checked."""

    def __init__(self, libc: ctypes.CDLL) -> None:
        super().__init__()
        self._fd: int = libc.inotify_init1(os.O_CLOEXEC) if self._versions else -1
        self._watched: dict[int, str] = {
            libc.inotify_add_watch(self._fd, os.fsencode(folder), _CHANGES | _CREATE): folder
            for folder in self._folders
        }
        self._new: set[str] = set()  # the paths in sent folders that the current call has written
        self._reported: set[str] = set()
        self._changed: set[str] = set()
        self._needs_all = False
        self._poll = select.poll()
        if self._fd >= 0:
            self._poll.register(self._fd, select.POLLIN)

    def forget_new(self) -> None:
        """Let the worker own the files that have been written so far."""
        self._read_events()
        self._new.clear()

    def report_new(self, *, is_costly: bool) -> None:
        """Warn a costly call of its new files in sent folders. Later calls may need them there."""
        new, self._new = self._new - self._reported, set()
        if not is_costly or not (paths := sorted(filter(os.path.lexists, new))):
            return
        self._reported.update(paths)
        names = ", ".join(repr(e.removeprefix(f"{self._folders[0]}/")) for e in paths[:_NAMED])
        more = f" and {len(paths) - _NAMED} more" if len(paths) > _NAMED else ""
        text = f"the call wrote {names}{more} into a sent folder, which is deleted with its worker"
        remedy = "to keep such files, name them in `artifacts`"
        report(Notice("files_left_in_worker", text, remedy))

    def _suspects(self) -> Iterable[str]:
        self._read_events()
        changed, self._changed = self._changed, set()
        needs_all, self._needs_all = self._needs_all or -1 in self._watched, False
        return self._versions if needs_all else changed

    def _read_events(self) -> None:
        while self._poll.poll(0) == [(self._fd, select.POLLIN)]:
            events, at = os.read(self._fd, _READ_BYTES), 0
            while at < len(events):
                watch, mask, _, size = _EVENT.unpack_from(events, at)
                at += _EVENT.size + size
                name = os.fsdecode(events[at - size : at].rstrip(b"\0"))
                folder = self._watched.get(watch)
                if (path := f"{folder}/{name}") in self._versions:
                    self._changed.add(path)
                elif folder != self._folders[0] and name[:1] not in "._":
                    self._new.add(path)
                self._needs_all |= bool(mask & _SWEEPING) and not mask & _CREATE
            if at < _READ_BYTES // 2:  # a thread may keep writing
                break
