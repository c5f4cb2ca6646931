"""Match paths against a `.dockerignore`.

Unlike Git's patterns, these all begin at the top of the folder, and `!` can bring back a file from
an excluded folder. The `docker` package has a matcher too, but clients don't install it.
"""

from __future__ import annotations

import posixpath
import re
from functools import lru_cache
from itertools import accumulate
from typing import Final, NamedTuple

from actors.errors import InvalidInput
from actors.model.build import DOCKERIGNORE

_PART: Final = re.compile(r"\*\*/?|\\.|\[(?:\\.|[^]\\])*\]?|.")
_WILDCARD: Final = re.compile(r"[*?[\\]")


class _Rule(NamedTuple):
    pattern: str
    expression: re.Pattern[str]
    excludes: bool


class DockerIgnore:
    """The rules of one file. Raises InvalidInput for a malformed pattern."""

    def __init__(self, text: str) -> None:
        lines = text.splitlines()
        self._rules = [_rule(line.strip()) for line in lines if line.strip() and line[0] != "#"]
        self.exceptions = [rule.pattern for rule in self._rules if not rule.excludes]

    def excludes(self, path: str) -> bool:
        """Return whether the last rule that matches a path, or a folder around it, excludes it."""
        paths = with_folders(path)
        for rule in reversed(self._rules):
            if any(map(rule.expression.fullmatch, paths)):
                return rule.excludes
        return False

    def may_include_inside(self, folder: str) -> bool:
        """Return whether an exception could match anything in a folder."""
        inside = f"{folder}/"
        for pattern in self.exceptions:
            start, *after_wildcard = _WILDCARD.split(pattern, maxsplit=1)
            if start.startswith(inside):
                return True
            is_deep = "/" in pattern or "**" in pattern
            if after_wildcard and is_deep and inside.startswith(start):
                return True
        return False


def with_folders(path: str) -> list[str]:
    """Return the folders around a path from the top, and the path itself."""
    return list(accumulate(path.split("/"), posixpath.join))


def matches(pattern: str, path: str) -> bool:
    """Return whether a pattern matches a path itself. A malformed pattern matches nothing."""
    try:
        return _expression(pattern).fullmatch(path) is not None
    except re.error:
        return False


@lru_cache(maxsize=256)
def _expression(pattern: str) -> re.Pattern[str]:
    return re.compile("".join(map(_translated, _PART.finditer(pattern))))


def _rule(line: str) -> _Rule:
    pattern = posixpath.normpath(line.removeprefix("!").strip()).lstrip("/")
    try:
        expression = _expression(pattern)
    except re.error:
        raise InvalidInput(
            f"the pattern {line!r} in {DOCKERIGNORE} is malformed",
            remedy="To match a bracket itself, put a backslash before it.",
        ) from None
    return _Rule(pattern, expression, excludes=not line.startswith("!"))


def _translated(match: re.Match[str]) -> str:
    part = match[0]
    if part.startswith("**"):
        # Docker also takes `**.log` for any path with that ending.
        is_ending = part == "**" and match.start() == 0 and not _WILDCARD.search(match.string, 2)
        is_last = match.end() == len(match.string)
        return ".*" if is_ending or is_last else "(.*/)?"
    if part == "*":
        return "[^/]*"
    if part == "?":
        return "[^/]"
    if part.startswith("["):
        return part
    return re.escape(part[-1])
