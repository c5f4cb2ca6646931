"""Find the folders around a relative path."""

from __future__ import annotations

import posixpath
from collections.abc import Collection, Container, Iterable, Iterator


def innermost(path: str, tops: Container[str]) -> str:
    """Return a path, or else its nearest folder, that is among `tops`, or ""."""
    while path and path not in tops:
        path = path.rpartition("/")[0]
    return path


def is_inside(tops: Collection[str], path: str) -> bool:
    """Return whether a path is among `tops`, or below one of them."""
    return bool(tops and innermost(path, tops))


def names_below(folder: str, paths: Iterable[str]) -> Iterator[str]:
    """Yield the paths that lie below a folder, relative to that folder."""
    prefix = posixpath.join(posixpath.normpath(folder), "")
    return (path.removeprefix(prefix) for path in paths if path.startswith(prefix))


def folders_of(paths: Iterable[str]) -> set[str]:
    """Return the folders that lead to some paths."""
    parents = {path.rpartition("/")[0] for path in paths} - {""}
    return parents | folders_of(parents) if parents else set()
