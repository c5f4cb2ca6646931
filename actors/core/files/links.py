"""Follow the symbolic links among the entries of a file set, without looking at any disk."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, Protocol

from actors.core.files.patterns import names_of

MOST_LINKS: Final = 40  # in a chain; Linux follows no more either


class Entry(Protocol):
    """A file, a folder or a link."""

    @property
    def path(self) -> str:
        """Its place in the tree."""

    @property
    def target(self) -> str:
        """Empty unless it is a link."""


def stays_inside(path: str, target: str) -> bool:
    """Return whether a link can't lead out of its tree, whatever other links there are."""
    names = names_of(target)
    up = names.count("..")
    # A `..` is safe only at the start, because any name before it may itself be a link.
    return target[:1] not in ("", "/") and up <= path.count("/") and ".." not in names[up:]


class Links:
    """The tree that some entries form. The empty path is its top."""

    def __init__(self, entries: Iterable[Entry]) -> None:
        self._targets: dict[str, str] = {}
        self._ends: dict[str, str | None] = {}
        self._paths = {""}
        for entry in entries:
            if entry.target:
                self._targets[entry.path] = entry.target
            path = entry.path
            while path not in self._paths:
                self._paths.add(path)
                path = path.rpartition("/")[0]

    def resolve(self, path: str) -> str | None:
        """Return the path of the file or folder to which a path leads, or None if there is none."""
        return self._follow("", path, 0)

    def dangling(self) -> dict[str, str]:
        """Return the targets of the links that lead to nothing in the tree, by path."""
        return {path: to for path, to in self._targets.items() if self.resolve(path) is None}

    def _follow(self, at: str, path: str, depth: int) -> str | None:
        if path.startswith("/") or depth > MOST_LINKS:
            return None
        for name in names_of(path):
            if name == ".." and at:
                at = at.rpartition("/")[0]
                continue
            folder, at = at, f"{at}/{name}" if at else name
            if at in self._targets:
                if at not in self._ends:
                    self._ends[at] = None  # for a loop of links
                    self._ends[at] = self._follow(folder, self._targets[at], depth + 1)
                if (end := self._ends[at]) is None:
                    return None
                at = end
            elif at not in self._paths:
                return None
        return at
