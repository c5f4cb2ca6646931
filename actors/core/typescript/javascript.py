"""Convert a TypeScript module to JavaScript by applying the parser's edits."""

from __future__ import annotations

import re
from collections.abc import Container
from typing import Final

from actors.core.typescript.scanner import Edit, TypeScriptError, Unexpected
from actors.core.typescript.scope import Reference
from actors.core.typescript.statements import Statements

_VISIBLE: Final = re.compile(r"[^\n\r\u2028\u2029]")
_ARGUMENTS: Final = re.compile(r"\s*\(")
_END_OF_ARGUMENT: Final = re.compile(r"\s*[,)]")
_CALLS_LATER: Final = (".then(", ".finally(", "setTimeout(", "setImmediate(", "queueMicrotask(")


def to_javascript(source: str) -> str:
    """Return the JavaScript of a TypeScript module. Raises TypeScriptError.

    An import that no value needs goes, as with the compiler: only types were behind it.
    """
    module = Statements(source)
    try:
        module.module()
    except Unexpected as unexpected:
        shown = source[unexpected.at :].split(maxsplit=1)[:1]
        what = f"unexpected `{shown[0][:40]}`" if shown else "unexpected end of input"
        raise module.refuse(unexpected.at, what, "") from None
    except RecursionError:
        raise module.refuse(module.start, "the code is nested too deeply", "") from None
    _remove_unneeded(module)
    _qualify_members(module)
    return _edited(source, module.edits)


def with_calls_through(source: str, names: Container[str], hook: str) -> str:
    """Turn each call `f(…)` of these top-level names into `hook(f)(…)`, and likewise `.then(f)`.

    JavaScript that this parser can't read stays as it is, because only the engine judges it.
    """
    module = Statements(source)
    try:
        module.module()
    except (Unexpected, TypeScriptError, RecursionError):
        return source
    edits = [
        Edit(each.at, each.at + len(each.name), f"{hook}({each.name})")
        for each in module.references
        if each.name in names and each.declared_in() is module.scope and _is_called(each, source)
    ]
    return _edited(source, list(set(edits)))


def _is_called(function: Reference, source: str) -> bool:
    end = function.at + len(function.name)
    if _ARGUMENTS.match(source, end):
        return not source.endswith("new ", 0, function.at)
    if function.scope.outer is not None:
        return False  # a function that polls passes itself to a timer
    is_whole_argument = _END_OF_ARGUMENT.match(source, end) is not None
    return is_whole_argument and source[: function.at].rstrip().endswith(_CALLS_LATER)


def _remove_unneeded(module: Statements) -> None:
    """Remove the imported and exported names that stand for no value."""
    needed = {each.name for each in module.references if each.declared_in() is module.scope}
    for statement in module.imports:
        unneeded = [name for name in statement.names if name.is_type or name.name not in needed]
        if len(unneeded) == len(statement.names):
            module.end_statement(statement.start, statement.end)
            continue
        for name in unneeded:
            module.blank(name.start, name.end)
    types = module.scope.types - module.scope.values
    for name in module.exports:
        if name.is_type or name.name in types:
            remove = module.end_statement if name.is_statement else module.blank
            remove(name.start, name.end)


def _qualify_members(module: Statements) -> None:
    """Turn each name that refers to a member of an enum into a property of the enum's object."""
    for reference in module.references:
        if enum := reference.declared_in().enum_object:
            key = f"{reference.name}: " if reference.is_shorthand else ""
            module.write(reference.at, reference.at, f"{key}{enum}.")


def _edited(source: str, edits: list[Edit]) -> str:
    pieces, at = [], 0
    for edit in sorted(edits, key=lambda edit: (edit.start, edit.end)):
        pieces.append(source[at : edit.start])
        at = edit.end
        text = edit.text
        pieces.append(_VISIBLE.sub(" ", source[edit.start : at]) if text is None else text)
    return "".join([*pieces, source[at:]])
