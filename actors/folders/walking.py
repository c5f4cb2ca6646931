"""List the files on a disk without following a link, and note those that can't be read.

A keeper on Ray uses this module, so it needs only the standard library.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final, NamedTuple

from actors.errors import InvalidInput

_JUNCTION: Final = 0xA0000003
# These concern one entry. Any other error, as of a failing disk, is no reason to drop a file.
_OF_ONE_ENTRY: Final = frozenset(
    (errno.EACCES, errno.EPERM, errno.ENOENT, errno.ENOTDIR, errno.ELOOP, errno.ENAMETOOLONG)
)


class _DiskError(InvalidInput):
    """Reading failed for a cause that may affect every file, so skipping one would not help."""


class Found(NamedTuple):
    """Something on disk at `source`, its `path` in the set, and the result of `lstat`."""

    source: str
    path: str
    stat: os.stat_result


class Skipped(NamedTuple):
    """A path that was left out of a set, and why."""

    path: str
    reason: str


def walk(
    source: Path,
    target: str = "",
    keep: Callable[[str, bool], bool] | None = None,
    skipped: list[Skipped] | None = None,
) -> Iterator[Found]:
    """Yield a file, or everything in a folder, with the paths that it gets below `target`.

    `keep(path, is_folder)` filters the contents of a folder. With `skipped`, a folder or an entry
    that can't be read is added to that list instead of being an error. Raises InvalidInput.
    """
    with reading(str(source)):
        top = Found(str(source), target.strip("/"), source.lstat())
    if not is_folder(top.stat):
        yield top._replace(path=top.path or source.name)
        return
    if top.path:
        yield top
    folders = [top]
    while folders:
        folder = folders.pop()
        for found in _children(folder, keep, skipped):
            yield found
            if is_folder(found.stat):
                folders.append(found)


def _children(
    folder: Found, keep: Callable[[str, bool], bool] | None, skipped: list[Skipped] | None
) -> Iterator[Found]:
    prefix = f"{folder.path}/" if folder.path else ""
    notes, strict = [] if skipped is None else skipped, skipped is None
    children: list[os.DirEntry[str]] = []
    with skipping(folder.path, notes, strict=strict or not folder.path), reading(folder.source):
        children = list(os.scandir(folder.source))
    for each in children:
        path = prefix + each.name
        try:
            # On Windows, the status that comes with a folder's listing may be out of date.
            status = os.lstat(each.path)
        except OSError as error:
            skip(path, read_error(each.path, error), notes, strict=strict)
            continue
        if keep is None or keep(path, is_folder(status)):
            yield Found(each.path, path, status)


def is_folder(status: os.stat_result) -> bool:
    """Return whether this is a real folder. A junction of Windows only has the mode of one."""
    return stat.S_ISDIR(status.st_mode) and getattr(status, "st_reparse_tag", 0) != _JUNCTION


def link_text(found: Found) -> str:
    """Return the target that a link names. Raises InvalidInput."""
    with reading(found.source):
        target = os.readlink(found.source)  # noqa: PTH115 - a Path would normalize the target
    return target.replace("\\", "/") if os.name == "nt" else target


@contextmanager
def skipping(path: str, skipped: list[Skipped], *, strict: bool) -> Iterator[None]:
    """Unless `strict`, note a path that a set can't contain instead of raising its error."""
    try:
        yield
    except InvalidInput as error:
        skip(path, error, skipped, strict=strict)


def skip(path: str, error: InvalidInput, skipped: list[Skipped], *, strict: bool) -> None:
    """Raise an error, or note its path as `skipping` does."""
    if strict or isinstance(error, _DiskError):
        raise error
    cause = error.__cause__  # its message would repeat the path, which may be very long
    reason = f"it can't be read: {cause.strerror}" if isinstance(cause, OSError) else error.message
    skipped.append(Skipped(*(each.encode(errors="replace").decode() for each in (path, reason))))


@contextmanager
def reading(source: str) -> Iterator[None]:
    """Turn an OSError into InvalidInput that names its file, or else `source`."""
    try:
        yield
    except OSError as error:
        raise read_error(source, error) from error


def read_error(source: str, cause: OSError) -> InvalidInput:
    """Return the error that `reading` raises."""
    kind = InvalidInput if cause.errno in _OF_ONE_ENTRY else _DiskError
    error = kind(f"can't read {cause.filename or source}: {cause.strerror}")
    error.__cause__ = cause
    return error
