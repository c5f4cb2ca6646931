"""Create a task's checkpoint directory, which all of its attempts share."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.spool.spool import PASSABLE

_INSPECTED_FILES: Final = 2_000  # the supervisor does nothing else meanwhile


def make_checkpoint(path: str, mode: int) -> None:
    """Create a checkpoint and the two directories above it, if they are missing. Raises OSError."""
    directory = Path(path)
    for each, its_mode in (
        (directory.parent.parent, PASSABLE),
        (directory.parent, PASSABLE),
        (directory, mode),
    ):
        with suppress(FileExistsError):
            each.mkdir()
            each.chmod(its_mode)  # whatever the umask is


def has_changed(path: str, since_ms: int) -> bool | None:
    """Return whether anything in a directory has changed, or None if that can't be told quickly."""
    folders, left = [path], _INSPECTED_FILES
    try:
        while folders:
            with os.scandir(folders.pop()) as entries:
                for entry in entries:
                    if entry.stat(follow_symlinks=False).st_ctime * 1000 >= since_ms:
                        return True
                    if not (left := left - 1):
                        return None
                    if entry.is_dir(follow_symlinks=False):
                        folders.append(entry.path)
    except OSError:
        return None
    return False
