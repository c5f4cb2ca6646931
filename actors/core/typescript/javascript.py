"""Convert a TypeScript module to JavaScript by applying the parser's edits."""

from __future__ import annotations

import re
from typing import Final

from actors.core.typescript.scanner import Edit, Unexpected
from actors.core.typescript.statements import Statements

_VISIBLE: Final = re.compile(r"[^\n\r\u2028\u2029]")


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
    return edited(source, module.edits)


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
    types = module.scope.types - module.scope.values.keys()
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


def edited(source: str, edits: list[Edit]) -> str:
    """Return the source with these edits, which must not overlap."""
    pieces, at = [], 0
    for edit in sorted(edits, key=lambda edit: (edit.start, edit.end)):
        pieces.append(source[at : edit.start])
        at = edit.end
        text = edit.text
        pieces.append(_VISIBLE.sub(" ", source[edit.start : at]) if text is None else text)
    return "".join([*pieces, source[at:]])
