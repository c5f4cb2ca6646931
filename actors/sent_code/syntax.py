"""Parses the source of one definition."""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterator

from actors.sent_code.code import Position, Source

Function = ast.FunctionDef | ast.AsyncFunctionDef
Statement = Function | ast.ClassDef


def parsed(source: Source, known: Collection[Position] = ()) -> Statement:
    """Return the statement with its original lines and columns.

    Each of the `known` expressions is replaced by a variable, which `variable_at` names.
    """
    is_indented = source.text[0] in " \t"
    module = ast.parse("if True:\n" * is_indented + source.text, source.file)
    statement = module.body[0]
    if isinstance(statement, ast.If):
        statement = statement.body[0]
    assert isinstance(statement, Statement)
    ast.increment_lineno(statement, source.line - 1 - is_indented)
    if known:
        _Replacing(known).visit(statement)
    return statement


def position(expression: ast.expr) -> Position:
    """Return where an expression begins."""
    return expression.lineno, expression.col_offset


def variable_at(where: Position) -> str:
    """Return the name of the variable that stands for a known expression."""
    return f"_known_at_{where[0]}_{where[1]}"


def first_line(statement: Statement) -> int:
    """Return the line on which a statement begins, including its decorators."""
    return min(each.lineno for each in (statement, *statement.decorator_list))


def dotted(expression: ast.AST) -> list[str]:
    """Return the parts of a name such as `os.path.join`, or nothing for any other expression."""
    if isinstance(expression, ast.Attribute) and (owner := dotted(expression.value)):
        return [*owner, expression.attr]
    return [expression.id] if isinstance(expression, ast.Name) else []


def imported_modules(tree: ast.AST) -> Iterator[str]:
    """Yield the modules that absolute imports name, also inside functions."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module


class _Replacing(ast.NodeTransformer):
    def __init__(self, known: Collection[Position]) -> None:
        self._known = known

    def visit(self, node: ast.AST) -> ast.AST:
        if isinstance(node, ast.expr) and position(node) in self._known:
            return ast.copy_location(ast.Name(variable_at(position(node)), ast.Load()), node)
        return self.generic_visit(node)
