"""Delete a tree that a job has left, however deep it is. This works only on Unix.

`shutil.rmtree` recurses, and gives up at a folder that its owner has made read-only. This module is
also part of the upload to Ray, so it needs only the standard library of Python 3.10.
"""

from __future__ import annotations

import errno
import os
import stat
import sys
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple


class _Level(NamedTuple):
    """A folder on the way down, and the names in it that have yet to be deleted."""

    name: str
    status: os.stat_result
    left: list[str]


def remove_tree(top: Path, check: Callable[[], object] = lambda: None) -> None:
    """Delete a tree if it exists, without following links or entering mount points.

    Raises the first OSError, but only after deleting everything that can be deleted. Raise in
    `check` to cancel.
    """
    if not os.path.lexists(top):
        return
    failure: OSError | None = None
    # Only one folder is open at a time, because a tree may be deeper than any limit on open files.
    here = os.open(top.parent, os.O_DIRECTORY | getattr(os, "O_PATH", os.O_RDONLY))
    try:
        levels = [_Level("", os.fstat(here), [top.name])]
        while len(levels) > 1 or levels[0].left:
            check()
            is_emptied = not levels[-1].left
            if is_emptied:
                name = levels.pop().name
                here = _move(here, _parent(here, levels[-1].status))
            else:
                name = levels[-1].left.pop()
            try:
                if is_emptied:
                    os.rmdir(name, dir_fd=here)
                elif not stat.S_ISDIR(os.lstat(name, dir_fd=here).st_mode):
                    os.unlink(name, dir_fd=here)
                elif (inner := _open_unless_empty(name, here)) is not None:
                    here = _move(here, inner)
                    levels.append(_Level(name, os.fstat(here), []))
                    levels[-1].left.extend(os.listdir(here))  # noqa: PTH208 - it is a descriptor
            except FileNotFoundError:
                continue  # someone else is deleting the tree too
            except OSError as error:
                failure = failure or error
    finally:
        os.close(here)
    if failure is not None:
        raise failure


def _open_unless_empty(name: str, parent: int) -> int | None:
    """Delete an empty folder, which needs no access to it. Unlock and open any other folder."""
    try:
        os.rmdir(name, dir_fd=parent)
    except OSError as error:
        if error.errno == errno.EBUSY:  # unlike `st_dev`, this also reveals a bind mount
            raise OSError(errno.EBUSY, "a file system is still mounted in it", name) from None
    else:
        return None
    needed = os.R_OK | os.W_OK | os.X_OK
    if not os.access(name, needed, dir_fd=parent):
        os.chmod(name, stat.S_IRWXU, dir_fd=parent)
    return os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=parent)


def _parent(folder: int, expected: os.stat_result) -> int:
    parent = os.open("..", os.O_DIRECTORY | getattr(os, "O_PATH", os.O_RDONLY), dir_fd=folder)
    if not os.path.samestat(os.fstat(parent), expected):
        os.close(parent)
        raise OSError(errno.ESTALE, "a folder was moved while it was being deleted")
    return parent


def _move(old: int, new: int) -> int:
    os.close(old)
    return new


if __name__ == "__main__":
    try:
        remove_tree(Path(sys.argv[1]))
    except OSError as error:
        sys.exit(f"{sys.argv[1]} can't be deleted: {error.strerror}")
