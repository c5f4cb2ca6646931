"""A module's top-level statements, and the top-level names that each of them uses."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Final, TypeVar

from actors.core.typescript.scope import Reference
from actors.core.typescript.statements import Statements

_DEFINITION: Final = re.compile(
    r"""(?:export\s+)?(?:default\s+)?
    (?: (?:async\s+)?(?:function|class)\b[\s*]*(?P<declared>[\w$]+)
      | (?:const|let|var)\s+(?P<assigned>[\w$]+)\s*=\s*(?:async\b\s*)?
        (?:function\b|(?:\([^()]*\)|[\w$]+)\s*=>|(?P<data>[{\[])) )""",
    re.VERBOSE,
)
_LITERAL: Final = re.compile(
    r"""(?:export\s+)?const\s+[\w$]+\s*=\s*(?:[\d_.* ]+|"[^"\n]*"|'[^'\n]*')[;\n]"""
)
_EXPORT_OF_NAMES: Final = re.compile(
    r"export\s*(?:default\s*)?\{|export\s+default\s+\w+\s*(?:;|$)", re.MULTILINE
)

T = TypeVar("T")


def statement_at(module: Statements, at: int) -> int:
    """Return the start of the top-level statement around a position."""
    return module.starts[max(bisect_right(module.starts, at) - 1, 0)]


def defined_at(module: Statements, start: int) -> str:
    """Return the name of the function, class, object or array that a statement defines, if any."""
    if definition := _DEFINITION.match(module.source, start):
        return definition["declared"] or definition["assigned"]
    return ""


def is_constant(module: Statements, start: int) -> bool:
    """Return whether a statement defines a function, a class, or a constant number or string."""
    if _LITERAL.match(module.source, start):
        return True
    definition = _DEFINITION.match(module.source, start)
    return definition is not None and not definition["data"]


def uses_by_statement(module: Statements) -> dict[int, list[Reference]]:
    """Return the uses of top-level and global names. A list of exports counts as no use."""
    uses = defaultdict(list)
    for reference in module.references:
        start = statement_at(module, reference.at)
        is_local = reference.declared_in() is not module.scope
        if not is_local and not _EXPORT_OF_NAMES.match(module.source, start):
            uses[start].append(reference)
    return dict(uses)


def reachable(roots: Iterable[T], following: Callable[[T], Iterable[T]]) -> set[T]:
    """Return the roots, and everything that follows from them in any number of steps."""
    found = set(roots)
    pending = list(found)
    while pending:
        new = set(following(pending.pop())) - found
        found |= new
        pending += new
    return found
