"""The names under which the absolute paths among a container's `artifacts` arrive.

A path loses the folders above its last name without a wildcard. So `/app/model` arrives as `model`,
and `/app/out/*.png` as `out/*.png`.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterable, Sequence
from itertools import combinations

from actors.core.files.patterns import Patterns, names_of


def base_of(pattern: str) -> str:
    """Return the folders that an absolute pattern loses, or "" for a relative pattern."""
    if not posixpath.isabs(pattern):
        return ""
    (root,) = Patterns([pattern]).roots()
    return posixpath.dirname(f"/{root}")


def as_collected(pattern: str) -> str:
    """Return the pattern that matches the same files among the collected artifacts."""
    if not posixpath.isabs(pattern):
        return pattern
    lost_names = len(names_of(base_of(pattern)))
    return "/".join(names_of(pattern)[lost_names:])


def all_as_collected(patterns: Iterable[str]) -> tuple[str, ...]:
    """Return `as_collected` for each pattern."""
    return tuple(map(as_collected, patterns))


def relative_only(patterns: Iterable[str]) -> tuple[str, ...]:
    """Return the patterns that refer to the working directory."""
    return tuple(pattern for pattern in patterns if not posixpath.isabs(pattern))


def first_collision(patterns: Sequence[str]) -> tuple[str, str] | None:
    """Return two patterns from different folders whose files may arrive under the same name."""
    if not any(map(posixpath.isabs, patterns)):
        return None
    for first, second in combinations(patterns, 2):
        is_same_base = base_of(first) == base_of(second)
        if not is_same_base and _may_share_top(as_collected(first), as_collected(second)):
            return first, second
    return None


def _may_share_top(first: str, second: str) -> bool:
    for pattern, other in ((first, second), (second, first)):
        (root,) = Patterns([pattern]).roots()
        if root:
            return Patterns([other]).may_cover_inside(root.partition("/")[0])
    return True  # both begin with a wildcard
