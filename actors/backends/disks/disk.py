"""Fixed-size files that are written in place, and the calls that make them durable.

Logs reach the OS only through this module, so tests inject disk faults here.
"""

from __future__ import annotations

import errno
import os
import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from actors import limits
from actors.core.disk.usage import DiskUsage
from actors.core.text.sizes import size_text
from actors.errors import JobdError, ReadOnly, StorageFailed
from actors.folders.windows_drive import windows_drive

NO_ROOM: Final = frozenset({errno.ENOSPC, errno.EDQUOT, errno.EFBIG})
# Holds `storage.min_free` in a data directory. Job supervisors outlive their node and its settings.
MIN_FREE: Final = "run/min_free"
_CHUNK: Final = 1 << 20


def sync_path(path: Path) -> None:
    """Make a file's content, or the names in a directory, durable."""
    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def refusal(what: str, error: OSError) -> JobdError:
    """Return ReadOnly when an error says that there is no room, else StorageFailed."""
    if error.errno in NO_ROOM:
        return ReadOnly(
            f"{what}: {error.strerror}",
            remedy="Free space on the disk of the data directory; writes resume by themselves.",
        )
    return StorageFailed(
        f"{what}: {error.strerror or error}",
        remedy="Check the disk (dmesg, SMART), then start the node again.",
    )


def disk_usage(path: Path) -> DiskUsage:
    """Return how full the file system of a path in a data directory is. Raises OSError."""
    found = own = os.statvfs(path)
    # File systems without a limit on inodes report a total of 0, or -1 free.
    lacks_inodes = 0 <= found.f_favail < min(limits.DISK_FLOOR_INODES, found.f_files // 20)
    if drive := windows_drive(path):
        with suppress(OSError):  # the connection to Windows can break
            found = min(own, os.statvfs(drive), key=lambda disk: disk.f_bavail * disk.f_frsize)
    used = (found.f_blocks - found.f_bfree) * found.f_frsize
    total = used + found.f_bavail * found.f_frsize
    return DiskUsage(used, total, _min_free_bytes(path), lacks_inodes, found is not own)


def _min_free_bytes(path: Path) -> int | None:
    for folder in (path, *path.parents):
        with suppress(OSError):
            content = (folder / MIN_FREE).read_bytes()
            return int(content) if content.isdigit() else None
    return None


def check_room(path: Path, size_bytes: int) -> None:
    """Raise OSError unless the disk of a path can spare this much for the files of a job."""
    if size_bytes and size_bytes > (disk := disk_usage(path)).spare_bytes:
        raise OSError(
            errno.ENOSPC,
            f"the files need another {size_text(size_bytes)}, but the node's disk has "
            f"{size_text(disk.free_bytes)} free, and files must leave "
            f"{size_text(disk.free_bytes - disk.spare_bytes)} (1.2 times storage.min_free)",
        )


def check_not_low(path: Path, size_bytes: int) -> None:
    """Raise OSError if this much would make a disk so low that its node deletes results."""
    if size_bytes > bytes_until_low(path):
        raise OSError(errno.ENOSPC, "the node's disk is low")


def bytes_until_low(path: Path) -> int:
    """Return how much a disk can take before it is low. Raises OSError."""
    disk = disk_usage(path)
    return max(0, disk.free_bytes - disk.low_bytes)


@contextmanager
def refusing(what: str) -> Iterator[None]:
    """Have what the disk refuses, also to SQLite, be ReadOnly or StorageFailed."""
    try:
        yield
    except OSError as error:
        raise refusal(what, error) from error
    except sqlite3.Error as error:
        full = getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_FULL
        cause = OSError(errno.ENOSPC if full else errno.EIO, str(error))
        raise refusal(what, cause) from error


class DiskFile:
    """An open file. Every method raises OSError."""

    def __init__(self, fd: int) -> None:
        self._fd = fd

    def read(self) -> bytes:
        """Return the whole file."""
        size, at, parts = self.size(), 0, []
        while at < size and (part := os.pread(self._fd, size - at, at)):
            parts.append(part)
            at += len(part)
        return b"".join(parts)

    def size(self) -> int:
        """Return the file's size in bytes."""
        return os.fstat(self._fd).st_size

    def read_at(self, offset: int, length: int) -> bytes:
        """Return up to `length` bytes."""
        return os.pread(self._fd, length, offset)

    def write_at(self, offset: int, data: bytes) -> None:
        """Write all bytes. After an error any part of them may have been written."""
        at = os.pwrite(self._fd, data, offset)
        while at < len(data):  # a short write is followed by the error that caused it
            at += os.pwrite(self._fd, memoryview(data)[at:], offset + at)

    def allocate(self, size: int) -> None:
        """Grow the file to a size, with room on the disk for all of it."""
        os.posix_fallocate(self._fd, 0, size)

    def truncate(self, size: int) -> None:
        """Cut the file off at a size."""
        os.ftruncate(self._fd, size)

    def sync(self) -> None:
        """Make what was written durable (fdatasync). After an error nothing is known of it."""
        os.fdatasync(self._fd)

    def close(self) -> None:
        """Close the file; once more does nothing."""
        fd, self._fd = self._fd, -1
        if fd >= 0:
            os.close(fd)


class Disk:
    """Opens, creates and names files. Every method raises OSError."""

    def open(self, path: Path) -> DiskFile:
        """Open an existing file."""
        return DiskFile(os.open(path, os.O_RDWR | os.O_CLOEXEC))

    def begin(self, path: Path) -> DiskFile:
        """Open a file, making it and its directory if they are missing. It syncs nothing."""
        path.parent.mkdir(mode=0o700, exist_ok=True)
        return DiskFile(os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600))

    def create(self, path: Path, size: int) -> DiskFile:
        """Create a file of zeros, durable with its size, so that later writes only overwrite.

        A block that was written once costs fdatasync no journal commit. Removed again on failure.
        """
        fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
        file = DiskFile(fd)
        try:
            os.posix_fallocate(fd, 0, size)  # no room is found before anything is written
            zeros = bytes(_CHUNK)
            for at in range(0, size, _CHUNK):
                file.write_at(at, zeros[: size - at])
            os.fsync(fd)
        except OSError:
            file.close()
            path.unlink()
            raise
        return file

    def rename(self, path: Path, to: Path) -> None:
        """Give a file another name, durably."""
        path.rename(to)
        self.sync_dir(to.parent)

    def remove(self, paths: list[Path]) -> None:
        """Remove files of one directory in this order, durably."""
        for path in paths:
            path.unlink(missing_ok=True)
        if paths:
            self.sync_dir(paths[0].parent)

    def sync_dir(self, path: Path) -> None:
        """Make a directory's entries durable."""
        sync_path(path)


def link_or_copy(source: Path, target: Path) -> None:
    """Give a file another name, in a folder that may not exist yet."""
    target.parent.mkdir(parents=True, exist_ok=True)
    try:
        os.link(source, target, follow_symlinks=False)
    except OSError:  # the file system has no hard links, or the file is another user's
        check_room(target.parent, source.lstat().st_size)
        shutil.copy2(source, target, follow_symlinks=False)
