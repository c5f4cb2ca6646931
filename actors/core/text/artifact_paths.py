"""The names under which the absolute paths among a container's `artifacts` arrive.

A path loses the folders above its last name without a wildcard. So `/app/model` arrives as `model`,
and `/app/out/*.png` as `out/*.png`.
"""

from __future__ import annotations

import glob
import posixpath
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase
from itertools import combinations, takewhile
from pathlib import PurePosixPath


def base_of(pattern: str) -> str:
    """Return the folders that an absolute pattern loses, or "" for a relative pattern."""
    if not posixpath.isabs(pattern):
        return ""
    fixed_names = list(takewhile(_is_fixed, _names(pattern)))
    return "/" + "/".join(fixed_names[:-1])


def as_collected(pattern: str) -> str:
    """Return the pattern that matches the same files among the collected artifacts."""
    if not posixpath.isabs(pattern):
        return pattern
    lost_names = len(_names(base_of(pattern)))
    return "/".join(_names(pattern)[lost_names:])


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
    if not _names(first) or not _names(second):  # the whole working directory
        return True
    top, other_top = _names(first)[0], _names(second)[0]
    if _is_fixed(top):
        return fnmatchcase(top, other_top)
    if _is_fixed(other_top):
        return fnmatchcase(other_top, top)
    return True


def _names(pattern: str) -> tuple[str, ...]:
    return PurePosixPath(pattern.lstrip("/")).parts


def _is_fixed(name: str) -> bool:
    return glob.escape(name) == name
