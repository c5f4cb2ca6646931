"""Name some paths in a notice."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from actors.core.text.amounts import first_few

NAMED_PATHS: Final = 5
_PATH_CHARS: Final = 120


def shown_path(path: str) -> str:
    """Leave out whole names of a long path, because a part of a secret wouldn't be masked."""
    name = path.rpartition("/")[2]
    path = path if len(path) <= _PATH_CHARS or name == path else f"…/{name}"
    return "".join(each if each.isprintable() else "?" for each in path)


def named_paths(paths: Collection[str], count: int = 0) -> str:
    """Name the first paths, and count the others."""
    named = [*map(shown_path, sorted(paths)[:NAMED_PATHS])]
    return first_few(named, NAMED_PATHS, count or len(paths))
