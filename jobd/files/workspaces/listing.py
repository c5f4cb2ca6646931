"""Look at a project's folders quickly. Each run does so, and they may have 100,000 files."""

from __future__ import annotations

import hashlib
import os
import stat
import time
from collections.abc import Callable, Collection, Container, Iterable, Iterator
from contextlib import suppress
from functools import cache
from itertools import compress
from operator import attrgetter
from pathlib import Path
from typing import Final, NamedTuple

import msgspec

from actors.core.files.nesting import folders_of

_FACTS: Final = attrgetter("st_mode", "st_size", "st_mtime_ns", "st_ctime_ns")
_MODE: Final = attrgetter("st_mode")
_CHANGED: Final = attrgetter("st_ctime_ns")


class Fingerprint(NamedTuple):
    """The `digest` changes with any file. `changed_ns` is the time of the latest change."""

    digest: str
    changed_ns: int
    taken_ns: int


def fingerprint_of(top: Path, enters: Callable[[str], bool]) -> Fingerprint:
    """Describe a file or a folder by the status of its entries. `enters` gets relative paths."""
    digest, changed_ns, taken_ns, folders = hashlib.sha256(), 0, time.time_ns(), [""]
    while folders:
        folder = folders.pop()
        names, statuses = _statuses(f"{top}/{folder}".removesuffix("/"))
        rows = list(map(_FACTS, statuses))
        digest.update(os.fsencode("/".join((folder, *names))) + msgspec.msgpack.encode(rows))
        changed_ns = max(changed_ns, max(map(_CHANGED, statuses), default=0))
        inner = compress(names, map(stat.S_ISDIR, map(_MODE, statuses)))
        folders += filter(enters, (f"{folder}/{name}".lstrip("/") for name in inner))
    return Fingerprint(digest.hexdigest()[:32], changed_ns, taken_ns)


def _statuses(place: str) -> tuple[list[str], list[os.stat_result]]:
    """Return the entries of a folder, or the file itself. Sending the files reports any error."""
    with suppress(OSError):
        if not os.path.isdir(place):  # noqa: PTH112 - Path is slow
            return [""], [os.lstat(place)]
        names = sorted(os.listdir(place))  # noqa: PTH208
        return names, [os.lstat(f"{place}/{name}") for name in names]
    return [os.urandom(8).hex()], [os.lstat(os.devnull)]


def unknown_paths(
    top: Path, folders: Iterable[str], known: Collection[str], entered: Iterable[str] = ()
) -> Iterator[str]:
    """Yield the outermost paths in some folders at or below which nothing is `known`.

    A known folder stands for all of its contents, unless it is `entered` or has a known path.
    """
    if not (left := [folder for folder in folders if _is_real_folder(top, folder)]):
        return
    around = {*folders_of(known), *entered}
    while left:
        folder = left.pop()
        for path in (f"{folder}/{name}" for name in _names_in(top / folder) or ()):
            if path in around and _is_real_folder(top, path):
                left.append(path)
            elif path not in known:
                yield path


def is_empty(folder: str) -> bool:
    """Return whether a path is a folder without any entry."""
    with suppress(OSError), os.scandir(folder) as entries:
        return next(entries, None) is None
    return False


def _is_real_folder(top: Path, path: str) -> bool:
    return os.path.isdir(place := top / path) and os.path.realpath(place) == str(place)  # noqa: PTH112


def _names_in(folder: Path) -> Collection[str] | None:
    """Return None if the folder may merely be out of reach."""
    try:
        return set(os.listdir(folder))  # noqa: PTH208 - only the names
    except (FileNotFoundError, NotADirectoryError):
        return ()
    except (OSError, ValueError):
        return None


class Absences:
    """Finds deleted paths. A listing shows a rename from `Data` to `data` on any file system.

    `place_of` returns where a folder is on the disk. The `outside` paths have their own places.
    """

    def __init__(self, place_of: Callable[[str], Path], outside: Container[str]) -> None:
        self._names_in = cache(lambda folder: _names_in(place_of(folder)))
        self._of_folder = cache(self.outermost)
        self._place_of, self._outside = place_of, outside

    def outermost(self, path: str) -> str:
        """Return the first part of a path that is missing, or "" if the path is there."""
        if not path or path in self._outside:
            return "" if not path or os.path.exists(self._place_of(path)) else path  # noqa: PTH110
        parent, _, name = path.rpartition("/")
        if outer := self._of_folder(parent):
            return outer
        names = self._names_in(parent)
        return "" if names is None or name in names else path
