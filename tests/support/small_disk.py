"""Small file systems: a real one for any process, and an imitation for this process."""

import os
import subprocess
from contextlib import contextmanager

from tests.support.parts import need


@contextmanager
def mounted_disk(place, mib):
    """Mount a file system of that size on a new directory."""
    place.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", f"size={mib}m", "tmpfs", place]
    mounted = os.geteuid() == 0 and subprocess.run(mount, check=False).returncode == 0
    need("root", mounted, "only root mounts a file system")
    try:
        yield place
    finally:
        # A straggler may still use the disk, and a leftover mount fails pytest's later runs.
        if place.is_mount():
            subprocess.run(["umount", "--lazy", place], check=True)


def shrink_disk(monkeypatch, directory, total_bytes):
    """Make this process see a disk that holds only the files of a directory.

    Returns a list that receives the bytes in use whenever the code looks at the disk.
    """
    seen = []

    def statvfs(_):
        seen.append(sum(path.lstat().st_size for path in directory.rglob("*") if path.is_file()))
        free = max(0, total_bytes - seen[-1])
        return os.statvfs_result((1, 1, total_bytes, free, free, 0, 0, 0, 0, 255))

    monkeypatch.setattr(os, "statvfs", statvfs)
    return seen
