"""Hold some space back, because even deleting data takes a few writes.

Normally the reserve is a file without a name, which takes no space in a copy of the data directory
or after the node has exited. On a low disk it gets a name, so that it is there for the next start.
Empty files in the same folder hold back a few inodes.
"""

from __future__ import annotations

import os
import shutil
import threading
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors import limits
from actors.core.disk.usage import DiskUsage

_INODES: Final = 16


class Reserve:
    """The reserve in a folder, if its file system supports that. Any thread may use it."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._lock = threading.Lock()
        self._fd: int | None = None
        self._size_bytes = 0

    def adjust(self, disk: DiskUsage) -> None:
        """Fill the reserve if there is room, and give half of it back if there is almost none.

        The program that filled the disk may take that half too, so the rest waits for `release`.
        """
        whole = min(limits.DISK_RESERVE_BYTES, disk.floor_bytes // 2)
        with self._lock, suppress(OSError):
            if self._size_bytes < whole < disk.spare_bytes and not disk.lacks_inodes:
                if self._fd is None:
                    self._fd = os.open(self._path.parent, os.O_TMPFILE | os.O_RDWR, 0o600)
                os.posix_fallocate(self._fd, 0, whole)
                self._size_bytes = whole
                self._path.mkdir(mode=0o700, exist_ok=True)
                for number in range(_INODES):
                    (self._path / str(number)).touch(mode=0o600)
            elif self._fd is not None and disk.free_bytes < whole // 2 < self._size_bytes:
                os.ftruncate(self._fd, whole // 2)
                self._size_bytes = whole // 2
            if self._fd is not None and disk.excess_bytes:
                # Only with a `src_dir_fd`, which is unused here, does Python follow the link.
                os.link(f"/proc/self/fd/{self._fd}", self._path / "space", src_dir_fd=self._fd)

    def release(self) -> None:
        """Give all of the space back."""
        self.close()
        shutil.rmtree(self._path, ignore_errors=True)

    def close(self) -> None:
        """Give the space back, unless the next start may need it."""
        with self._lock:
            if self._fd is not None:
                os.close(self._fd)
            self._fd, self._size_bytes = None, 0
