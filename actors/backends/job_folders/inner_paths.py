"""Measure and delete paths below a directory that a job controls, without following any link."""

from __future__ import annotations

import heapq
import os
import stat
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final, NamedTuple

from actors.backends.disk_users.directories import size_of
from actors.core.disk.workspace_paths import PathSize
from actors.core.files.work_port import Check
from actors.errors import InvalidInput, NotFound
from actors.folders.removing import remove_tree

_NAMED: Final = 3
_DEPTH: Final = 5  # of the paths that are named


class Survey(NamedTuple):
    """The size of a path, and the few paths that take most of it."""

    size_bytes: int
    path: str
    largest: tuple[PathSize, ...]


def survey(top: Path, check: Check, path: str = "", depth: int = _DEPTH) -> Survey:
    """Measure a tree. A folder that takes most of the space is replaced by its largest entries."""
    place, names = top / path, []
    with suppress(OSError):
        if depth and stat.S_ISDIR(place.lstat().st_mode):
            names = os.listdir(place)  # noqa: PTH208 - only the names
    if not names:
        size_bytes = size_of(place, check)
        return Survey(size_bytes, path, (PathSize(path, size_bytes),) if path else ())
    inner = [survey(top, check, f"{path}/{name}".lstrip("/"), depth - 1) for name in names]
    size_bytes = sum(entry.size_bytes for entry in inner)
    first, *others = heapq.nsmallest(_NAMED, inner, lambda entry: (-entry.size_bytes, entry.path))
    is_dominant = first.size_bytes * 2 > size_bytes
    largest = [*first.largest] if is_dominant else [PathSize(first.path, first.size_bytes)]
    largest += [PathSize(entry.path, entry.size_bytes) for entry in others]
    shown = (entry for entry in largest if entry.size_bytes and entry.path.isprintable())
    ordered = sorted(shown, key=lambda entry: -entry.size_bytes)
    return Survey(size_bytes, path, tuple(ordered[:_NAMED]))


def size_inside(top: Path, path: str, check: Check) -> int:
    """Return the space that a path takes. Raises NotFound, InvalidInput, OSError."""
    with _reached(top, path) as entry:
        return size_of(entry, check)


def delete_inside(top: Path, path: str, check: Check) -> None:
    """Delete a file, a link or a whole folder. Raises NotFound, InvalidInput, OSError."""
    with _reached(top, path) as entry, ExitStack() as afterwards:
        if not os.access(folder := entry.parent, os.W_OK):
            mode = stat.S_IMODE(folder.stat().st_mode)
            folder.chmod(mode | stat.S_IWUSR)
            afterwards.callback(folder.chmod, mode)
        remove_tree(entry, check)


@contextmanager
def _reached(top: Path, path: str) -> Iterator[Path]:
    """Yield a path to an entry that stays valid even if a link replaces a folder above it."""
    *folders, name = (top.name, *path.split("/"))
    with ExitStack() as opened:
        here = top.parent
        for folder in folders:
            if (here / folder).is_symlink():
                raise InvalidInput(
                    f"{path} is behind the link {folder}, and JobD deletes nothing through a link",
                    remedy="Name its real path. To delete a volume, use `jobctl node prune`.",
                )
            if not (here / folder).is_dir():
                raise _missing(path)
            descriptor = os.open(here / folder, os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW)
            opened.close()
            opened.callback(os.close, descriptor)
            here = Path(f"/proc/self/fd/{descriptor}")
        if not os.path.lexists(here / name):
            raise _missing(path)
        yield here / name


def _missing(path: str) -> NotFound:
    return NotFound(
        f"the workspace has no {path}, so nothing was deleted",
        remedy="Name each path in full, without a pattern. `jobctl job files JOB --folder` lists "
        "the files through any of the workspace's jobs.",
    )
