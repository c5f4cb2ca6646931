"""Find where JavaScript uses some of its top-level functions, and make it report those uses."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection
from typing import Final, NamedTuple

from actors.core.typescript.javascript import edited
from actors.core.typescript.scanner import Edit, TypeScriptError, Unexpected
from actors.core.typescript.scope import Reference
from actors.core.typescript.statements import Statements

_TOP_LEVEL: Final = ""
_DEFINITION: Final = re.compile(
    r"""(?:export\s+)?(?:default\s+)?
    (?: (?:async\s+)?(?:function|class)\b[\s*]*(?P<declared>[\w$]+)
      | (?:const|let|var)\s+(?P<assigned>[\w$]+)\s*=\s*(?:async\b\s*)?
        (?:function\b|(?:\([^()]*\)|[\w$]+)\s*=>) )""",
    re.VERBOSE,
)
_EXPORT: Final = re.compile(r"export\b")
_EXPORT_OF_NAMES: Final = re.compile(
    r"export\s*(?:default\s*)?\{|export\s+default\s+\w+\s*(?:;|$)", re.MULTILINE
)
_NO_USE_BEFORE: Final = re.compile(r"(?:\b(?:new|typeof|break|continue)|\+\+|--)[ \t]*\Z")
_LOOK_BACK: Final = 20  # characters
_NO_USE_AFTER: Final = re.compile(
    r"""\s*(?: [-+*/%&|^?<>]*= | \+\+ | -- | (?:of|in)\b  # it is assigned or compared
             | (?:,[^;()]{0,200}?)?[\]}]+\s*(?:=|of\b)    # it is assigned as part of a pattern
             | \.(?!(?:call|apply|bind)\b) )              # only a property is needed""",
    re.VERBOSE,
)
_META: Final = "import.meta"


class Watched(NamedTuple):
    """Rewritten code, and the functions that its top-level code may use."""

    source: str
    used: tuple[str, ...] = ()
    used_later: tuple[str, ...] = ()  # from another function, which may outlast the top-level code
    has_exports: bool = False


def watched(source: str, names: Collection[str], hook: str) -> Watched:
    """Rewrite code so that it calls the methods of the global object `hook`.

    Each use of one of these top-level names goes through `use`, and `import.meta` through `meta`.
    In a script that uses such a name, each `catch` block calls `caught`.
    JavaScript that this parser can't read stays as it is, because only the engine judges it.
    """
    module = Statements(source)
    try:
        module.module()
    except (Unexpected, TypeScriptError, RecursionError):
        return Watched(source)
    uses = _uses_by_definition(module)
    reached = [use for use in _reached(uses) if use.name in names]
    has_exports = any(_EXPORT.match(source, start) for start in module.starts)
    edits = set()
    for group in uses.values():
        for use in group:
            if use.name in names and _may_lead_to_call(use, source):
                key = f"{use.name}: " if use.is_shorthand else ""
                edits.add(Edit(use.at, use.at + len(use.name), f"{key}{hook}.use({use.name})"))
            elif source.startswith(_META, use.at):
                edits.add(Edit(use.at, use.at + len(_META), f"{hook}.meta({_META})"))
    reached = [use for use in reached if _may_lead_to_call(use, source)]
    if reached and not has_exports:
        edits.update(Edit(at, at, f"{hook}.caught();") for at in module.catch_bodies)
    return Watched(
        edited(source, list(edits)),
        used=tuple(use.name for use in reached),
        used_later=tuple(use.name for use in reached if use.scope.of_vars() is not module.scope),
        has_exports=has_exports,
    )


def _uses_by_definition(module: Statements) -> dict[str, list[Reference]]:
    """Group the uses of top-level names by the top-level function or class that contains them."""
    uses = defaultdict(list)
    for reference in module.references:
        start = module.starts[bisect_right(module.starts, reference.at) - 1]
        is_local = reference.declared_in() is not module.scope
        if is_local or _EXPORT_OF_NAMES.match(module.source, start):
            continue
        if definition := _DEFINITION.match(module.source, start):
            uses[definition["declared"] or definition["assigned"]].append(reference)
        else:
            uses[_TOP_LEVEL].append(reference)
    return uses


def _reached(uses: dict[str, list[Reference]]) -> list[Reference]:
    """Return the uses in the top-level code, and in all the definitions that it leads to."""
    unvisited = dict(uses)
    pending = [_TOP_LEVEL]
    reached = []
    while pending:
        found = unvisited.pop(pending.pop(), [])
        reached += found
        pending += [use.name for use in found]
    return reached


def _may_lead_to_call(use: Reference, source: str) -> bool:
    if _NO_USE_BEFORE.search(source, max(0, use.at - _LOOK_BACK), use.at):
        return False
    return not _NO_USE_AFTER.match(source, use.at + len(use.name))
