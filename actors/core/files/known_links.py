"""Follow links in a file system that is seen piece by piece. Paths have no leading slash."""

from __future__ import annotations

import posixpath
from collections.abc import Collection
from typing import NamedTuple

from actors.core.files.links import MOST_LINKS
from actors.core.files.nesting import folders_of
from actors.core.files.patterns import names_of


class Reach(NamedTuple):
    """Where a path leads as far as is known. If it `goes_on`, a `..` follows `path`."""

    path: str
    goes_on: bool = False

    def encloses(self, path: str) -> bool:
        """Return whether this is a folder above a path."""
        return not self.goes_on and f"/{path}".startswith(posixpath.join("/", self.path, ""))


class KnownLinks:
    """`targets` has the text of each link that has been seen. `top` has no link in its path."""

    def __init__(self, top: str) -> None:
        self.targets: dict[str, str] = {}
        self._top = top
        self._seen = {""}
        self.see([top])

    def see(self, paths: Collection[str]) -> None:
        """Note that these paths and their folders are no links, unless `targets` has them."""
        self._seen.update(paths, folders_of(paths))

    def reach(self, path: str) -> Reach | None:
        """Follow a path, or return None if it leaves `top` or has too many links."""
        at, names, links = "", names_of(path)[::-1], 0
        while names and (names[-1] != ".." or at in self._seen):
            name = names.pop()
            at = posixpath.dirname(at) if name == ".." else posixpath.join(at, name)
            if (target := self.targets.get(at)) is not None:
                if (links := links + 1) > MOST_LINKS:
                    return None
                at = "" if posixpath.isabs(target) else posixpath.dirname(at)
                names += names_of(target)[::-1]
        return Reach(at, bool(names)) if Reach(self._top).encloses(f"{at}/") else None
