"""Find where JavaScript uses some of its top-level functions, and make it report those uses."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from actors.core.typescript.background import background_timers
from actors.core.typescript.javascript import edited
from actors.core.typescript.outline import defined_at, reachable, statement_at, uses_by_statement
from actors.core.typescript.scanner import Edit, TypeScriptError, Unexpected
from actors.core.typescript.scope import Reference
from actors.core.typescript.statements import Statements

_TOP_LEVEL: Final = ""
_EXPORT: Final = re.compile(r"export\b")
_NO_USE_BEFORE: Final = re.compile(r"(?:\b(?:new|typeof|break|continue)|\+\+|--)[ \t]*\Z")
_LOOK_BACK: Final = 20  # characters
_NO_USE_AFTER: Final = re.compile(
    r"""\s*(?: [-+*/%&|^?<>]*= | \+\+ | -- | (?:of|in)\b  # it is assigned or compared
             | (?:,[^;()]{0,200}?)?[\]}]+\s*(?:=|of\b)    # it is assigned as part of a pattern
             | \.(?!(?:call|apply|bind)\b) )              # only a property is needed""",
    re.VERBOSE,
)
_META: Final = "import.meta"
_BEFORE_TIMER: Final = ("clearInterval(", "clearTimeout(")
_PROPERTY_PATH: Final = re.compile(r"[\w$]+(?:\.[\w$]+)*")
_HANDLER: Final = re.compile(r"\.(?:then|catch|allSettled)\(")

_Uses = dict[str, list[Reference]]  # by the definition that contains them


class Watched(NamedTuple):
    """Rewritten code, and the functions that its top-level code may use."""

    source: str
    used: tuple[str, ...] = ()
    used_later: tuple[str, ...] = ()  # from another function, which may outlast the top-level code
    has_exports: bool = False
    handles_rejections: bool = False  # on its way to such a use


def watched(source: str, names: Sequence[str], hook: str) -> Watched:
    """Rewrite code so that it calls the methods of the global object `hook`.

    Each use of one of these top-level names goes through `use`, and `import.meta` through `meta`.
    The `catch` blocks on the way to such a use call `caught`. At its end, the code passes the
    timers that these functions clear to `clears`. Background work sets its timers through `aside`.
    JavaScript that this parser can't read stays as it is, because only the engine judges it.
    """
    module = Statements(source)
    try:
        module.module()
    except (Unexpected, TypeScriptError, RecursionError):
        return Watched(source)
    by_statement = uses_by_statement(module)
    uses = _uses_by_definition(module, by_statement)
    entry = next((name for name in names if name in module.scope.values), names[0])
    reached = [use for use in _reached(uses, [_TOP_LEVEL]) if use.name in names]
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
    way = _way_to_entry(module, uses, entry) if reached and not has_exports else set()
    for at in module.catch_bodies:
        if statement_at(module, at) in way:
            edits.add(Edit(at, at, f"{hook}.caught();"))
    handlers = (statement_at(module, found.start()) for found in _HANDLER.finditer(source))
    if reached and (timers := _cleared_timers(module, _reached(uses, names))):
        edits.add(Edit(len(source), len(source), f"\n;{hook}.clears({', '.join(timers)});"))
    for use in background_timers(module, by_statement, entry) if reached else ():
        if use.name not in names and _is_call(use, source):
            edits.add(Edit(use.at, use.at + len(use.name), f"{hook}.aside({use.name})"))
    return Watched(
        edited(source, list(edits)),
        used=tuple(use.name for use in reached),
        used_later=tuple(use.name for use in reached if use.scope.of_vars() is not module.scope),
        has_exports=has_exports,
        handles_rejections=not way.isdisjoint(handlers),
    )


def _uses_by_definition(module: Statements, by_statement: dict[int, list[Reference]]) -> _Uses:
    """Group the uses of top-level names by the function, class, object or array that has them."""
    uses: _Uses = {}
    for start, group in by_statement.items():
        uses.setdefault(defined_at(module, start) or _TOP_LEVEL, []).extend(group)
    return uses


def _way_to_entry(module: Statements, uses: _Uses, entry: str) -> set[int]:
    """Return the top-level statements that lead to the entry, and the definitions that they use.

    An error that is caught elsewhere, such as that of an optional setting, hasn't skipped the call.
    """
    callers = _callers_of(entry, uses)
    top_level = [(statement_at(module, use.at), use.name) for use in uses[_TOP_LEVEL]]
    statements = {start for start, name in top_level if name in callers}
    helpers = {name for start, name in top_level if start in statements}
    helpers.update(use.name for use in _reached(uses | {entry: []}, helpers))
    helpers.discard(entry)
    return statements | {start for start in module.starts if defined_at(module, start) in helpers}


def _callers_of(name: str, uses: _Uses) -> set[str]:
    """Return a name, and all the definitions that lead to it."""
    users = defaultdict(list)
    for definition, group in uses.items():
        for use in group:
            users[use.name].append(definition)
    return reachable([name], lambda used: users[used])


def _cleared_timers(module: Statements, uses: list[Reference]) -> list[str]:
    """Return an expression for each of these uses that is the argument of a `clear…` function."""
    timers = []
    for use in uses:
        is_cleared = module.source.endswith(_BEFORE_TIMER, 0, use.at)
        path = _PROPERTY_PATH.match(module.source, use.at)
        if is_cleared and path and use.name in module.scope.values:
            timers.append(path[0].replace(".", "?."))
    return timers


def _reached(uses: _Uses, definitions: Iterable[str]) -> list[Reference]:
    """Return the uses in these definitions, and in all the definitions that they lead to."""
    found = reachable(definitions, lambda name: [use.name for use in uses.get(name, ())])
    return [use for name, group in uses.items() if name in found for use in group]


def _is_call(use: Reference, source: str) -> bool:
    return source.startswith("(", use.at + len(use.name)) and _may_lead_to_call(use, source)


def _may_lead_to_call(use: Reference, source: str) -> bool:
    if _NO_USE_BEFORE.search(source, max(0, use.at - _LOOK_BACK), use.at):
        return False
    return not _NO_USE_AFTER.match(source, use.at + len(use.name))
