"""Finds the names that a statement takes from its surroundings."""

from __future__ import annotations

import ast
import symtable
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from typing import Any, NamedTuple

from actors.sent_code.code import Position, Source
from actors.sent_code.syntax import Function, Statement, dotted, parsed, variable_at


class Needs(NamedTuple):
    """The outer names of a statement."""

    names: list[str]
    at_once: set[str]  # read while the statement runs, rather than when a function is called
    optional: set[str]  # which needn't exist
    annotations: set[str]  # which only annotations use
    assigned: set[str]  # globals that its functions set
    paths: list[list[str]]  # such as ["os", "path", "join"]


@lru_cache(maxsize=1024)
def needs_of(source: Source, known: tuple[Position, ...]) -> Needs:
    """Return what a statement needs, apart from its known expressions."""
    statement = parsed(source, known)
    nodes = list(ast.walk(statement))
    paths = [path for each in nodes if len(path := dotted(each)) > 1]
    annotations = {name for each in nodes for name in _take_annotation(each)}
    at_once = set(_read_at_once(statement))
    outer = _scope_around(statement)
    names = {each.get_name() for each in outer.get_symbols() if each.is_referenced()}
    names |= {name for child in outer.get_children() for name in _free_in(child)}
    assigned, shadowed = set(), set()
    tables = outer.get_children()
    for table in tables:  # the list grows
        tables += table.get_children()
        for symbol in table.get_symbols():
            name = symbol.get_name()
            if symbol.is_declared_global() and (symbol.is_assigned() or symbol.is_imported()):
                assigned.add(name)
            if symbol.is_global() and (symbol.is_referenced() or name in assigned):
                names.add(name)
            elif isinstance(table, symtable.Class) and symbol.is_local() and name in at_once:
                shadowed.add(name)  # `size = size` reads a global
    if any(isinstance(each, ast.ImportFrom) and each.level for each in nodes):
        names.add("__package__")
    names -= {"__name__", "__class__", *map(variable_at, known)}
    optional = names if "NameError" in names else shadowed - names
    annotations -= names | shadowed
    every = sorted(names | shadowed | annotations)
    return Needs(every, at_once | annotations, optional | annotations, annotations, assigned, paths)


@lru_cache(maxsize=1024)
def variables_of(function: Function) -> frozenset[str]:
    """Return the local variables of a function."""
    table = _scope_around(function)
    while (table := table.get_children()[-1]).get_type() != "function":
        pass  # type parameters have a scope of their own
    return frozenset(each.get_name() for each in table.get_symbols() if each.is_local())


def _scope_around(statement: Statement) -> symtable.SymbolTable:
    """Return the symbols of a function that has only this statement."""
    declarations = [each for each in ast.walk(statement) if isinstance(each, ast.Nonlocal)]
    nonlocals = {name for each in declarations for name in each.names}
    module: Any = ast.parse(f"def around({', '.join(nonlocals)}): pass")
    module.body[0].body = [statement]
    text = "from __future__ import annotations\n" + ast.unparse(module)
    return symtable.symtable(text, "", "exec").get_children()[-1]


def _free_in(table: symtable.SymbolTable) -> set[str]:
    """Return the variables that a scope takes from the function around it."""
    free = {each.get_name() for each in table.get_symbols() if each.is_free()}
    if isinstance(table, symtable.Class):
        free = free.union(*map(_free_in, table.get_children()))
    return free


def _take_annotation(node: ast.AST) -> set[str]:
    """Remove a node's annotation, and return the names in it."""
    field = "returns" if isinstance(node, Function) else "annotation"
    if (annotation := getattr(node, field, None)) is None:
        return set()
    setattr(node, field, ast.Constant(None))
    parts = list(ast.walk(annotation))
    for part in parts.copy():
        if isinstance(part, ast.Constant) and isinstance(part.value, str):
            with suppress(SyntaxError, ValueError):
                parts += ast.walk(ast.parse(part.value, mode="eval"))
    return {part.id for part in parts if isinstance(part, ast.Name)}


def _read_at_once(node: ast.AST) -> Iterator[str]:
    if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load):
        yield node.id
    children: list[ast.AST] = list(ast.iter_child_nodes(node))
    if isinstance(node, Function):
        children = [*node.decorator_list, node.args]
    elif isinstance(node, ast.Lambda):
        children = [node.args]
    for child in children:
        yield from _read_at_once(child)
