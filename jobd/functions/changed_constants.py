"""Refuse a call whose job would read another value of a constant than this process has.

A job imports its function's module from the file, and skips the main block. A constant is a small
literal that the file assigns once. It counts only if the function can reach code that reads it, and
if neither that code nor the import may change it, because the job would then do the same.
"""

from __future__ import annotations

import ast
import symtable
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Any, Final, NamedTuple

from actors.errors import InvalidInput
from jobd.functions.definition import Definition
from jobd.functions.source import MAIN_GUARDS
from jobd.notices import ignored_by

_CODE: Final = "changed_constant"
_LITERAL_CHARS: Final = 4096  # each submission compares them
_MUTATORS: Final = (
    *("add", "append", "clear", "discard", "extend", "insert", "pop", "popitem", "remove"),
    *("reverse", "setdefault", "sort", "update"),
)


class _Statement(NamedTuple):
    """The global names in a statement of the top level. The last two are those of its functions."""

    binds: set[str]
    uses: set[str]
    reads: set[str]
    changes: set[str]


def check_constants(module: Any, definition: Definition) -> None:
    """Compare a module's variables with the literals in its source. Raises InvalidInput."""
    keys, now = definition.options, vars(module)
    hooks = (str(keys[key]).rpartition(":")[2] for key in ("setup", "around") if keys.get(key))
    for name, written in _constants(definition.code, (definition.name, *hooks)).items():
        with suppress(Exception):  # an array can't be compared
            if now.get(name, written) == written:
                continue
        if _CODE not in ignored_by(keys):
            raise InvalidInput(
                f"{module.__name__}.{name} has changed in this process, but {definition.name} "
                "would get the value in its file; pass the new value as an argument",
                remedy=f"To use the value in the file, add `ignore: [{_CODE}]`.",
            )


@lru_cache(maxsize=256)
def _constants(code: str, entries: tuple[str, ...]) -> dict[str, object]:
    """Return the constants of a job that calls the functions `entries`, with their values."""
    top = ast.parse(code).body
    body = [each for each in top if not _is_main_block(each)]
    if not (literals := dict(_literals(body))):
        return {}
    statements = list(map(_names_in, body))
    bindings = Counter(name for each in statements for name in each.binds)
    imported = {name for each in statements for name in each.uses}
    of_import, of_job = _reached(statements, imported), _reached(statements, entries)
    read = {name for each in of_job for name in each.reads}
    changed = {name for each in (*of_import, *of_job) for name in each.changes}
    # Code that gets hold of a list or a table can change it under another name.
    held = imported.union(*(each.reads for each in of_import))
    main = {name for each in filter(_is_main_block, top) for name in _names_in(each).uses}
    main.update(*(each.reads for each in _reached(statements, main) if each not in of_job))

    def is_constant(name: str, value: object) -> bool:
        if name not in read or name in changed or bindings[name] > 1:
            return False
        if not isinstance(value, dict | list | set):
            return True
        return name not in held and (bool(value) or name in main)  # else a cache or a registry

    return {name: value for name, value in literals.items() if is_constant(name, value)}


def _is_main_block(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.If) and ast.unparse(statement.test) in MAIN_GUARDS


def _literals(body: list[ast.stmt]) -> Iterator[tuple[str, object]]:
    for statement in body:
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), value=value):
                with suppress(ValueError, TypeError):
                    if value and len(repr(literal := ast.literal_eval(value))) <= _LITERAL_CHARS:
                        yield name, literal


def _reached(statements: Sequence[_Statement], names: Iterable[str]) -> list[_Statement]:
    """Return the statements that define these names, and whatever those refer to."""
    found, wanted, left = list[_Statement](), set(names), statements
    while new := [each for each in left if each.binds & wanted]:
        found += new
        left = [each for each in left if not each.binds & wanted]
        wanted = {name for each in new for name in each.uses | each.reads}
    return found


def _names_in(statement: ast.stmt) -> _Statement:
    names = _Statement(set(), set(), set(), set(_filled(statement)))
    tables = [(symtable.symtable(ast.unparse(statement), "", "exec"), False)]
    while tables:
        table, is_in_function = tables.pop()
        for symbol in filter(symtable.Symbol.is_global, table.get_symbols()):
            if symbol.is_assigned() or symbol.is_imported():
                (names.changes if is_in_function else names.binds).add(symbol.get_name())
            if symbol.is_referenced():
                (names.reads if is_in_function else names.uses).add(symbol.get_name())
        tables += [(e, is_in_function or e.get_type() == "function") for e in table.get_children()]
    return names


def _filled(statement: ast.stmt) -> Iterator[str]:
    """Yield the names of the lists and tables that a statement changes, at any depth."""
    for node in ast.walk(statement):
        match node:
            case ast.Subscript(value=owner, ctx=ast.Store() | ast.Del()):
                pass
            case ast.Attribute(value=owner, attr=method) if method in _MUTATORS:
                pass
            case _:
                continue
        while isinstance(owner, ast.Subscript):
            owner = owner.value
        if isinstance(owner, ast.Name):
            yield owner.id
