"""Find the Windows drive that holds the disk of WSL 2."""

from __future__ import annotations

import glob
import re
import shutil
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

_MOUNTS: Final = Path("/proc/mounts")
# With virtiofs, only the mount point shows the drive's letter.
_DRIVE: Final = re.compile(
    r"^\S+ (\S+) (?:9p \S*aname=drvfs;path=C:|(?<=/c )virtiofs )", re.MULTILINE
)
_DISTRIBUTIONS: Final = ("wsl/*", "Packages/*/LocalState")


def windows_drive(path: Path) -> Path | None:
    """Return the Windows drive that fills up as a path grows, if it is known. Raises OSError.

    The root file system is a growing file on that drive, and claims a size of 1 TB regardless.
    """
    drive = _drive_of_root(_MOUNTS)
    return drive if drive and path.stat().st_dev == Path("/").stat().st_dev else None


def real_free_bytes(path: Path) -> int:
    """Return the free space at a path, or on its Windows drive if that is less. Raises OSError."""
    free = shutil.disk_usage(path).free
    with suppress(OSError):  # the connection to Windows can break
        if drive := windows_drive(path):
            return min(free, shutil.disk_usage(drive).free)
    return free


@cache
def _drive_of_root(mounts: Path) -> Path | None:
    """Look in the default places. Only Windows' registry knows where a moved distribution is."""
    with suppress(OSError):
        for drive in map(Path, _DRIVE.findall(mounts.read_text(errors="replace"))):
            least_bytes = shutil.disk_usage("/").used // 2  # unwritten blocks take no room
            for folder in _DISTRIBUTIONS:
                pattern = f"Users/*/AppData/Local/{folder}/ext4.vhdx"
                # Path.glob gives up at the first profile that it may not read.
                images = glob.glob(pattern, root_dir=drive)  # noqa: PTH207
                if any((drive / image).stat().st_size >= least_bytes for image in images):
                    return drive
    return None
