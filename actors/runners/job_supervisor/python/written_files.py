"""Take a call's files from the folders of a worker that has died.

A job may have put a link in the place of any folder, so each step uses a folder's descriptor.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from typing import Final

OWN_FOLDER: Final = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW
_DEPTH: Final = 32


def move_written(source: int, target: int, since: float, modules: Collection[str]) -> None:
    """Move the files that have changed since a time, except for `modules`. Raises OSError."""
    for folder, above, name in _written(source, (), since):
        if "/".join((*above, name)) not in modules:
            with suppress(OSError), ExitStack() as stack:
                place = _made(target, above, stack)
                os.rename(name, name, src_dir_fd=folder, dst_dir_fd=place)


def _written(
    folder: int, above: tuple[str, ...], since: float
) -> Iterator[tuple[int, tuple[str, ...], str]]:
    """Yield each file with its open folder, and with the names of the folders above it."""
    with closing(os.scandir(folder)) as found:
        entries = list(found)
    for entry in entries:
        with suppress(OSError), ExitStack() as stack:
            if not entry.is_dir(follow_symlinks=False):
                if entry.stat(follow_symlinks=False).st_ctime >= since:
                    yield folder, above, entry.name
            elif entry.name != "__pycache__" and len(above) < _DEPTH:
                stack.callback(os.close, inner := os.open(entry.name, OWN_FOLDER, dir_fd=folder))
                yield from _written(inner, (*above, entry.name), since)


def _made(folder: int, names: Sequence[str], stack: ExitStack) -> int:
    """Open a path of folders, and create those that are missing."""
    for name in names:
        with suppress(FileExistsError):
            os.mkdir(name, dir_fd=folder)
        stack.callback(os.close, folder := os.open(name, OWN_FOLDER, dir_fd=folder))
    return folder
