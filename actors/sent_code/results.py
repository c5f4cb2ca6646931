"""Finds what running a statement again wouldn't give: the results that it had, and later changes.

`def f(size=SIZE)` keeps its default when SIZE changes, and `seed = random()` keeps its number.
"""

from __future__ import annotations

import ast
from abc import ABCMeta
from collections.abc import Callable, Iterator
from enum import Enum
from functools import partial
from types import FunctionType
from typing import Any, NamedTuple

from actors.sent_code.data import SCALARS, contents_of, is_remote
from actors.sent_code.members import assigned_in, functions_of
from actors.sent_code.syntax import Function, Statement, dotted, first_line


class Known(NamedTuple):
    """An expression whose result is at hand."""

    expression: ast.expr
    name: str
    read: Callable[[], Any]


def known_results(definition: type | FunctionType, statement: Statement) -> Iterator[Known]:
    """Yield a statement's bases, computed attributes and computed defaults."""
    if isinstance(definition, type):
        assert isinstance(statement, ast.ClassDef)
        yield from _bases(definition, statement)
        yield from _attributes(definition, statement)
    functions = {each.__code__.co_firstlineno: each for each in functions_of(definition)}
    for each in statement.body if isinstance(statement, ast.ClassDef) else [statement]:
        if isinstance(each, Function):
            for line in functions.keys() & range(first_line(each), each.lineno + 1):
                yield from _defaults(functions[line], each.args)


def changed_attributes(cls: type, statement: ast.ClassDef) -> Iterator[str]:
    """Yield the attributes of a class that may differ from what its statement gives them."""
    if issubclass(cls, Enum):
        return
    assigned = assigned_in(statement)
    methods = {each.name: each for each in statement.body if isinstance(each, Statement)}
    stored = {each.id for each in _in_body(statement) if isinstance(each, ast.Name)}
    own = functions_of(cls)
    for name, value in vars(cls).items():
        expression = assigned.get(name)
        if name.startswith("_") and expression is None:
            continue
        if isinstance(expression, ast.Constant) and type(value) in SCALARS:
            is_changed = repr(value) != repr(expression.value)
        elif contents_of(value).is_plain:
            is_changed = True
        elif type(value) is FunctionType:
            is_decorated = name in methods and bool(methods[name].decorator_list)
            is_changed = value not in own and name not in stored and not is_decorated
            is_changed &= value.__module__ == cls.__module__
        else:
            is_new = name not in stored and name not in methods and type(cls) in (type, ABCMeta)
            is_changed = is_new or _is_literal(expression)
            is_changed &= not hasattr(type(value), "__get__")
        if is_changed:
            yield name


def _in_body(node: ast.AST) -> Iterator[ast.AST]:
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, Statement):
            yield child
            yield from _in_body(child)


def _bases(cls: type, statement: ast.ClassDef) -> Iterator[Known]:
    bases = vars(cls).get("__orig_bases__", cls.__bases__)
    for expression, written in zip(statement.bases, bases, strict=False):
        if isinstance(expression, ast.Starred):
            return
        base = written.wrapped if is_remote(written) else written
        if dotted(expression) and base not in (tuple, dict):  # as of NamedTuple and TypedDict
            yield Known(expression, ast.unparse(expression), partial(lambda base: base, base))


def _attributes(cls: type, statement: ast.ClassDef) -> Iterator[Known]:
    if issubclass(cls, Enum):
        return
    attributes, fields = vars(cls), vars(cls).get("__dataclass_fields__", ())
    for name, expression in assigned_in(statement).items():
        if expression is None or name not in attributes or _is_literal(expression):
            continue
        may_be_field = name in fields and isinstance(expression, ast.Call)
        if contents_of(attributes[name]).is_plain and not may_be_field:
            yield Known(expression, f"{cls.__name__}.{name}", partial(attributes.get, name))


def _defaults(function: FunctionType, arguments: ast.arguments) -> Iterator[Known]:
    positional = reversed([*arguments.posonlyargs, *arguments.args])
    values = reversed(function.__defaults__ or ())
    defaults = list(zip(positional, reversed(arguments.defaults), values, strict=False))
    for argument, default in zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True):
        if default and argument.arg in (keywords := function.__kwdefaults__ or {}):
            defaults.append((argument, default, keywords[argument.arg]))
    for argument, expression, value in defaults:
        if not _is_literal(expression) and (
            isinstance(expression, ast.Name) or contents_of(value).is_plain
        ):
            name = f"the default of {argument.arg} in {function.__qualname__}"
            yield Known(expression, name, partial(lambda value: value, value))


def _is_literal(expression: ast.expr | None) -> bool:
    return expression is not None and not any(
        isinstance(each, ast.Name | ast.Lambda) for each in ast.walk(expression)
    )
