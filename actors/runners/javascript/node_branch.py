"""Find code that tests for `process`, and so may have a branch for Node.js.

A job that ignores `node_branch`, as stored work does, is kept out of such a branch. For all other
jobs, these signs only explain an error.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from actors.core.text.script_files import COMMENT_OR_LITERAL
from actors.runners.javascript.source_map import split_map

_USE: Final = (
    r"process\.(?:env|exit|exitCode|on|once|argv|nextTick|stdout|stderr)\b"
    r"|\}\s*=\s*process\b(?![.(])"
)
_POSSIBLE_TEST: Final = r"typeof process|\.process\b"
_TEST: Final = (
    COMMENT_OR_LITERAL
    + r"|(?P<test>typeof |\b(?:globalThis|global|window|self)(?: as \w+\))?\??\.)process(?![\w$.])"
)


def only_uses_process(sources: Mapping[str, str]) -> bool:
    """Return whether modules use `process`, and none of them tests for it."""
    is_used = any(re.search(_USE, source) for source in sources.values() if "process" in source)
    return is_used and tester_of_process(sources) is None


def tester_of_process(sources: Mapping[str, str]) -> str | None:
    """Return the name of a module that tests for `process`."""
    return next((name for name, source in sources.items() if _has_test(source)), None)


def _has_test(source: str) -> bool:
    """In a bundle, a package may test through any variable."""
    code, source_map = split_map(source)
    places = [found.start() for found in re.finditer(_POSSIBLE_TEST, code)]
    if places and any(found["test"] for found in re.finditer(_TEST, code)):
        return True
    if source_map is None:
        return False
    origins = (
        source_map.origin(code.count("\n", 0, at) + 1, at - code.rfind("\n", 0, at))
        for at in places
    )
    return any(origin is None or "node_modules/" in origin for origin in origins)
