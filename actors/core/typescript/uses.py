"""Find where JavaScript uses some of its top-level functions, and make it report those uses."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from actors.core.typescript.background import Background
from actors.core.typescript.javascript import edited
from actors.core.typescript.outline import Outline
from actors.core.typescript.scanner import Edit, TypeScriptError, Unexpected
from actors.core.typescript.scope import Reference
from actors.core.typescript.statements import Statements

_EXPORT: Final = re.compile(r"export\b")
_NO_USE_BEFORE: Final = re.compile(r"(?:\b(?:new|typeof|break|continue)|\+\+|--)[ \t]*\Z")
_LOOK_BACK: Final = 20  # characters
_NO_USE_AFTER: Final = re.compile(
    r"""\s*(?: [-+*/%&|^?<>]*= | \+\+ | -- | (?:of|in)\b  # it is assigned or compared
             | (?:,[^;()]{0,200}?)?[\]}]+\s*(?:=|of\b)    # it is assigned as part of a pattern
             | \.(?!(?:call|apply|bind)\b) )              # only a property is needed""",
    re.VERBOSE,
)
_CALL: Final = re.compile(r"\s*(?:\?\.|\.call|\.apply)?\(")
_NODE_GLOBALS: Final = ("require", "module", "exports", "process")
_GLOBAL_FLAG: Final = re.compile(r"globalThis\.\w+\)")
_IF: Final = re.compile(r"if\b")
_IF_MAIN: Final = re.compile(r"if\s*\(\s*import\.meta\.main\s*\)")
_META: Final = "import.meta"
_BEFORE_TIMER: Final = ("clearInterval(", "clearTimeout(")
_PROPERTY_PATH: Final = re.compile(r"[\w$]+(?:\.[\w$]+)*")
_HANDLER: Final = re.compile(r"\.(?:then|catch|allSettled)\(")


class Watched(NamedTuple):
    """Rewritten code, and the functions that its top-level code may use."""

    source: str
    used: tuple[str, ...] = ()
    used_later: tuple[str, ...] = ()  # from another function, which may outlast the top-level code
    called: tuple[str, ...] = ()  # directly, by code that runs without that function
    has_exports: bool = False
    handles_rejections: bool = False  # on its way to such a use
    may_stop_all_timers: bool = False  # the entry, for which no other code seems to wait
    mentioned: tuple[str, ...] = ()  # by any code to which that function alone doesn't lead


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
    outline = Outline(module)
    has_exports = any(_EXPORT.match(source, start) for start in module.starts)
    edits = set(_reported_uses(outline, names, hook))
    running = outline.needed_by(outline.statements - outline.definitions, outline.definitions)
    mentions = [use for use in outline.uses_in(running) if use.name in names]
    reached = [use for use in mentions if _may_lead_to_call(use, source)]
    entries = [outline.declared[name] for name in names if name in outline.declared]
    way: set[int] = set()
    may_stop_all_timers = False
    if reached and entries:
        own = (start for start in entries if start not in outline.imports)
        entry = next(own, entries[0])
        if not has_exports:
            way = _way_to_entry(outline, entry)
        for at in module.catch_bodies:
            if outline.statement_at(at) in way:
                edits.add(Edit(at, at, f"{hook}.caught();"))
        if timers := _cleared_timers(outline, entries):
            edits.add(Edit(len(source), len(source), f"\n;{hook}.clears({', '.join(timers)});"))
        background = Background(outline, entry)
        for use in background.timers():
            if use.name not in names and _is_call(use, source):
                edits.add(Edit(use.at, use.at + len(use.name), f"{hook}.aside({use.name})"))
        may_stop_all_timers = background.has_all_timers()
    return Watched(
        edited(source, list(edits)),
        used=tuple(use.name for use in reached),
        used_later=tuple(use.name for use in reached if use.scope.of_vars() is not module.scope),
        called=tuple(name for name in names if _has_direct_call(outline, name)),
        has_exports=has_exports,
        handles_rejections=not way.isdisjoint(outline.statements_with(_HANDLER)),
        may_stop_all_timers=may_stop_all_timers,
        mentioned=tuple(
            use.name for name in names for use in _mentions(outline, name, has_exports)
        ),
    )


def _mentions(outline: Outline, name: str, has_exports: bool) -> list[Reference]:
    """Return the uses of a function, except in its own code and in code that JobD never runs."""
    if name not in outline.declared:
        return []
    module, definitions = outline.module, outline.definitions
    own = {outline.declared[name]} & definitions
    skipped: set[int] = set()
    for head, body in pairwise(module.starts):  # the body of an `if` is the next statement
        if has_exports and _IF_MAIN.match(module.source, head):
            skipped |= {head, body}
    running = outline.needed_by(outline.statements - definitions - skipped, definitions - own)
    others = outline.statements - outline.needed_by(own | skipped, definitions)
    uses = outline.uses_in(running | others)
    return [use for use in uses if use.name == name and _may_lead_to_call(use, module.source)]


def _reported_uses(outline: Outline, names: Sequence[str], hook: str) -> Iterator[Edit]:
    source = outline.module.source
    for use in outline.uses_in(outline.statements):
        if use.name in names and _may_lead_to_call(use, source):
            key = f"{use.name}: " if use.is_shorthand else ""
            yield Edit(use.at, use.at + len(use.name), f"{key}{hook}.use({use.name})")
        elif source.startswith(_META, use.at):
            yield Edit(use.at, use.at + len(_META), f"{hook}.meta({_META})")


def _has_direct_call(outline: Outline, name: str) -> bool:
    source = outline.module.source
    others = outline.statements - {outline.declared.get(name)}
    roots = others - outline.definitions
    global_uses = (use for use in outline.uses_in(roots) if use.name not in outline.declared)
    questions = (outline.statement_at(use.at) for use in global_uses if _asks_host(use, source))
    asking = outline.users_of(questions, roots)
    # The parser counts the body of a top-level `if` as the next statement.
    heads = {start for start in asking if _IF.match(source, start)}
    roots -= asking | {body for head, body in pairwise(outline.module.starts) if head in heads}
    return any(
        _CALL.match(source, use.at + len(name)) and _may_lead_to_call(use, source)
        for use in outline.uses_in(outline.needed_by(roots, others & outline.definitions))
        if use.name == name
    )


def _asks_host(use: Reference, source: str) -> bool:
    """Return whether a use of a global leaves a choice to the host instead of the script.

    JobD still makes a call that depends on such a choice, because released jobs rely on that.
    """
    before = source[max(use.at - _LOOK_BACK, 0) : use.at].replace(" ", "")
    if use.name in _NODE_GLOBALS:
        return before.endswith("typeof") and not source.startswith(".", use.at + len(use.name))
    if _GLOBAL_FLAG.match(source, use.at):
        return before.endswith("if(")
    return use.name == "addEventListener"


def _way_to_entry(outline: Outline, entry: int) -> set[int]:
    """Return the top-level statements that lead to the entry, and the definitions that they use.

    An error that is caught elsewhere, such as that of an optional setting, hasn't skipped the call.
    """
    callers = outline.users_of([entry], outline.definitions)
    users = {user for caller in callers for user in outline.users[caller]}
    return outline.needed_by(users - outline.definitions, outline.definitions - {entry})


def _cleared_timers(outline: Outline, entries: list[int]) -> list[str]:
    """Return an expression for each timer that these functions pass to a `clear…` function."""
    module = outline.module
    functions = outline.needed_by(entries, outline.definitions)
    timers = []
    for use in outline.uses_in(functions):
        is_cleared = module.source.endswith(_BEFORE_TIMER, 0, use.at)
        path = _PROPERTY_PATH.match(module.source, use.at)
        if is_cleared and path and use.name in module.scope.values:
            timers.append(path[0].replace(".", "?."))
    return timers


def _is_call(use: Reference, source: str) -> bool:
    return source.startswith("(", use.at + len(use.name)) and _may_lead_to_call(use, source)


def _may_lead_to_call(use: Reference, source: str) -> bool:
    if _NO_USE_BEFORE.search(source, max(0, use.at - _LOOK_BACK), use.at):
        return False
    return not _NO_USE_AFTER.match(source, use.at + len(use.name))
