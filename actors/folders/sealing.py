"""Make an unpacked dataset read-only, and notice any change to it without reading its files.

The fingerprint covers the change time of every entry, which the kernel sets at each write and which
no program can set back.
"""

from __future__ import annotations

import hashlib
import os
import stat
from collections.abc import Iterator
from pathlib import Path

from actors.core.files.work_port import Check


def statuses(top: Path, check: Check = lambda: None) -> Iterator[tuple[bytes, os.stat_result]]:
    """Yield a folder and everything in it, without holding a list of any folder's files."""
    folders = [bytes(top)]
    yield folders[0], top.lstat()
    while folders:
        with os.scandir(folders.pop()) as children:
            for child in children:
                check()
                status = child.stat(follow_symlinks=False)
                if stat.S_ISDIR(status.st_mode):
                    folders.append(child.path)
                yield child.path, status


def set_modes(top: Path, mode: int, check: Check = lambda: None) -> None:
    """Give a mode to all folders and programs, and the same without `x` to all other files."""
    for path, status in statuses(top, check):
        if not stat.S_ISLNK(status.st_mode):
            is_program = status.st_mode & stat.S_IXUSR
            os.chmod(path, mode if is_program else mode & 0o666)  # noqa: PTH101 - a Path is slow


def fingerprint(top: Path, check: Check = lambda: None) -> tuple[int, str]:
    """Return a folder's size on the disk, and its fingerprint."""
    size_bytes, total, start = 0, 0, len(bytes(top))
    for path, status in statuses(top, check):
        facts = b"%d %d %d %s" % (status.st_mode, status.st_size, status.st_ctime_ns, path[start:])
        digest = hashlib.blake2b(facts, digest_size=16).digest()
        total += int.from_bytes(digest, "big")  # in any order
        size_bytes += status.st_blocks * 512
    return size_bytes, f"{total:x}"
