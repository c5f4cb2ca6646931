"""Delete the environments that are too old, or that exceed the space for one user's environments.

An environment is never deleted while it is in use. Its interpreters hold a lock on its mark
(`hold_environment`), and a job that is about to start has just touched that mark.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import time
from contextlib import suppress
from pathlib import Path

from actors.backends.python import READY
from actors.limits import PYTHON_ENVIRONMENT_KEEP_S, PYTHON_ENVIRONMENTS_BYTES, PYTHON_INSTALL_S

_Sizes = dict[int, int]  # by inode, because uv links the same files into many environments


def remove_unused(folder: Path, cache: Path) -> bool:
    """Delete environments, the least recently used first. Return whether `cache` must go too."""
    kept: _Sizes = {}
    has_removed = False
    ages = {file.parent: _unused_s(file.parent) for file in folder.glob("*/pyvenv.cfg")}
    for path in sorted(ages, key=ages.__getitem__):
        together = kept | _sizes(path)
        is_due = ages[path] > PYTHON_ENVIRONMENT_KEEP_S or _is_too_much(together)
        if is_due and not _is_in_use(path):
            remove(path)
            has_removed = True
        else:
            kept = together
    return has_removed or _is_too_much(kept | _sizes(cache))


def remove(path: Path) -> None:
    """Delete an environment, beginning with the mark that says it is complete."""
    (path / READY).unlink(missing_ok=True)
    shutil.rmtree(path, ignore_errors=True)
    path.with_suffix(".lock").unlink(missing_ok=True)


def _unused_s(path: Path) -> float:
    for mark in (path / READY, path):
        with suppress(FileNotFoundError):  # another installer may be deleting it
            return time.time() - mark.stat().st_mtime
    return 0


def _sizes(top: Path) -> _Sizes:
    sizes = {}
    for folder, _, names in os.walk(top):
        for name in names:
            with suppress(FileNotFoundError):
                status = os.lstat(f"{folder}/{name}")
                sizes[status.st_ino] = status.st_size
    return sizes


def _is_too_much(sizes: _Sizes) -> bool:
    return sum(sizes.values()) > PYTHON_ENVIRONMENTS_BYTES


def _is_in_use(path: Path) -> bool:
    try:
        with suppress(FileNotFoundError), (path / READY).open("r+b") as mark:
            fcntl.flock(mark, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return True
    return has_process(path) or _unused_s(path) < PYTHON_INSTALL_S  # it may still be installing


def has_process(path: Path) -> bool:
    """Return whether the interpreter runs. Jobs of release 0.2.0 hold no lock."""
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        with suppress(OSError):
            if file.read_bytes().startswith(bytes(path / "bin/python")):
                return True
    return False
