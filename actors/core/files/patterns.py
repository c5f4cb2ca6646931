"""Match paths against the glob patterns of a spec's `artifacts`.

`*`, `?` and `[…]` match within one name, including a name that begins with a dot. `**` matches any
number of folders. A pattern that matches a folder covers everything in that folder.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase
from itertools import accumulate, takewhile


def names_of(path: str) -> list[str]:
    """Return the names in a path as a user wrote it: `./a//b/` has the names `a` and `b`."""
    return [name for name in path.split("/") if name not in ("", ".")]


class Patterns:
    """The patterns of one job. Paths are relative, with `/` between their names."""

    def __init__(self, patterns: Iterable[str]) -> None:
        self._names = {pattern: names_of(pattern) for pattern in patterns}

    def covers(self, path: str) -> bool:
        """Return whether a pattern matches this path, or a folder that contains it."""
        names = path.split("/")
        return any(len(own) in _positions(own, names) for own in self._names.values())

    def may_cover_inside(self, folder: str) -> bool:
        """Return whether a search has to look into a folder."""
        names = folder.split("/")
        return any(_positions(own, names) for own in self._names.values())

    def unmatched(self, paths: Sequence[str]) -> tuple[str, ...]:
        """Return the patterns that cover none of these paths."""
        return tuple(
            pattern
            for pattern, own in self._names.items()
            if not any(len(own) in _positions(own, path.split("/")) for path in paths)
        )

    def exact_paths(self) -> list[str]:
        """Return the patterns without a wildcard, as plain paths; an empty path is everything."""
        return ["/".join(names) for names in self._names.values() if all(map(_is_fixed, names))]

    def fixed_paths(self) -> list[str]:
        """Return the paths that the patterns spell out: `a/b/*.pt` has `a` and `a/b`."""
        paths: set[str] = set()
        for pattern, names in self._names.items():
            is_inside = not pattern.startswith("/") and ".." not in names
            if is_inside:
                paths.update(accumulate(takewhile(_is_fixed, names), "{}/{}".format))
        return sorted(paths)

    def roots(self) -> list[str]:
        """Return the fewest paths that contain every match; an empty path is everything."""
        fixed = sorted(list(takewhile(_is_fixed, own)) for own in self._names.values())
        roots: list[list[str]] = []
        for names in fixed:
            if not roots or names[: len(roots[-1])] != roots[-1]:
                roots.append(names)
        return ["/".join(names) for names in roots]


def _is_fixed(name: str) -> bool:
    return not any(character in name for character in "*?[")


def _positions(pattern: list[str], names: list[str]) -> set[int]:
    """Return how many of a pattern's names a path can use up. All of them means that it matches.

    Following all positions at once keeps the time linear, however many `**` a pattern has.
    """
    positions = _past_stars(pattern, {0})
    for name in names:
        if len(pattern) in positions or not positions:
            break
        stays = {i for i in positions if pattern[i] == "**"}
        moves = {i + 1 for i in positions if pattern[i] == name or fnmatchcase(name, pattern[i])}
        positions = _past_stars(pattern, stays | moves)
    return positions


def _past_stars(pattern: list[str], positions: set[int]) -> set[int]:
    """Add the positions after each `**`, which may match no folder at all."""
    for i, name in enumerate(pattern):
        if name == "**" and i in positions:
            positions.add(i + 1)
    return positions
