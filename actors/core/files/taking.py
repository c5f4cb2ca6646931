"""Take a file or a folder out of a set, so that its links work without the rest of the set."""

from __future__ import annotations

import posixpath
from bisect import bisect_left
from collections.abc import Iterator, Mapping
from operator import attrgetter
from typing import Final

from msgspec.structs import replace

from actors.core.files.links import Links, stays_inside
from actors.core.files.listing import FileEntry, check_path, check_size
from actors.core.files.nesting import innermost

_PATH: Final = attrgetter("path")
_AFTER_SLASH: Final = chr(ord("/") + 1)


def take(entries: list[FileEntry], path: str) -> list[FileEntry]:
    """Return what a path leads to, at that path, or all of these sorted entries if it is empty.

    A link that leads out of that part is replaced with its contents, as by `cp -L`. Raises
    InvalidInput and TooLarge.
    """
    if not path:
        return entries
    links = Links(entries)
    if (start := links.resolve(path)) is None:
        return []
    taken: list[FileEntry] = []
    count = 0
    # Each copy knows the places of the copies around it, by their sources, so that a loop ends.
    pending = [(start, {start: path})]
    while pending:
        source, places = pending.pop()
        check_path(places[source])
        for entry in _at_or_below(entries, source):
            check_size(count := count + 1, 0)
            copy = replace(entry, path=_moved(entry.path, source, places[source]))
            if entry.kind != "link" or stays_inside(_moved(entry.path, source, ""), entry.target):
                taken.append(copy)
                continue
            end = links.resolve(entry.path)
            if end is not None and (place := _place_of(end, places)):
                target = posixpath.relpath(f"/{place}", posixpath.dirname(f"/{copy.path}"))
                taken.append(replace(copy, target=target))
            elif copy.path == entry.path and (end is None or _is_below(entry.path, end)):
                taken.append(copy)  # it has no contents, but may work among the job's other files
            elif end is not None:
                pending.append((end, places | {end: copy.path}))
    return sorted(taken, key=_PATH)


def _at_or_below(entries: list[FileEntry], path: str) -> Iterator[FileEntry]:
    if not path:
        yield from entries
        return
    # Other names, such as `a.txt`, sort between the folder `a` and its contents.
    for low, high in ((path, f"{path}\0"), (f"{path}/", path + _AFTER_SLASH)):
        yield from entries[
            bisect_left(entries, low, key=_PATH) : bisect_left(entries, high, key=_PATH)
        ]


def _is_below(path: str, folder: str) -> bool:
    return path.startswith(posixpath.join(folder, ""))


def _moved(path: str, source: str, place: str) -> str:
    """Return where a path at or below `source` is once that has moved to `place`."""
    return posixpath.join(place, path.removeprefix(source).lstrip("/")).rstrip("/")


def _place_of(path: str, places: Mapping[str, str]) -> str:
    """Return where one of these copies has a path, or ""."""
    source = innermost(path, places)
    return _moved(path, source, places[source]) if source in places else ""
