"""Runs one `def` or `class` statement as if it stood in its original place."""

from __future__ import annotations
import __future__

import ast
import linecache
from collections.abc import Mapping
from functools import lru_cache
from types import CellType, CodeType, FunctionType
from typing import Any, Final, NoReturn

from actors.sent_code.code import Position, Source
from actors.sent_code.loaded import SOURCES, Surroundings
from actors.sent_code.syntax import first_line, parsed, variable_at

_FINISH: Final = "_finish_defining"
_PREFIX: Final = "_around.<locals>._define.<locals>."


class _Finished(BaseException):
    """Carries the definition out before Python assigns it to its name, which may have moved on."""


def define(source: Source, around: Surroundings, known: Mapping[Position, Any]) -> Any:
    """Return the class or function that a statement defines."""
    code = _compiled(source, tuple(around.cells), tuple(known))
    cells = {variable_at(where): CellType(value) for where, value in known.items()}
    cells |= around.cells | {_FINISH: CellType(_finish)}
    closure = tuple(cells[name] for name in code.co_freevars)
    SOURCES.pop(source, None)
    SOURCES[source] = around
    _show_in_tracebacks(source)
    try:
        FunctionType(code, around.namespace, closure=closure)()
    except _Finished as finished:
        return finished.args[0]


def _finish(definition: Any) -> NoReturn:
    raise _Finished(definition)


@lru_cache(maxsize=1024)
def _compiled(source: Source, cells: tuple[str, ...], known: tuple[Position, ...]) -> CodeType:
    """Return the code of a function that runs the statement, and has these free variables."""
    statement = parsed(source, known)
    line = first_line(statement)
    finish = ast.Name(
        _FINISH, ast.Load(), lineno=line, end_lineno=line, col_offset=0, end_col_offset=0
    )
    statement.decorator_list.insert(0, finish)
    variables = ", ".join([_FINISH, *cells, *map(variable_at, known)])
    declaration = f"nonlocal {statement.name}" if statement.name in cells else "pass"
    if not source.prefix:
        declaration = f"global {statement.name}"
    module: Any = ast.parse(f"def _around({variables}):\n def _define(): {declaration}")
    module.body[0].body[0].body.append(statement)
    # Since Python 3.14, annotations may use names that don't exist yet.
    code = compile(module, source.file, "exec", __future__.annotations.compiler_flag, True)
    for _ in range(2):
        (code,) = (each for each in code.co_consts if isinstance(each, CodeType))
    renamed: CodeType = _renamed(code, source.prefix)
    return renamed.replace(co_name="<module>")


def _renamed(constant: Any, prefix: str) -> Any:
    """Restore the qualified names in a code object. That of a class is one of its constants."""
    if isinstance(constant, CodeType):
        return constant.replace(
            co_qualname=_renamed(constant.co_qualname, prefix),
            co_consts=tuple(_renamed(each, prefix) for each in constant.co_consts),
        )
    if isinstance(constant, str) and constant.startswith(_PREFIX):
        return prefix + constant.removeprefix(_PREFIX)
    return constant


def _show_in_tracebacks(source: Source) -> None:
    sent = [line + "\n" for line in source.text.removesuffix("\n").split("\n")]
    start, end = source.line - 1, source.line - 1 + len(sent)
    lines = linecache.getlines(source.file)
    if lines[start:end] != sent:
        lines = lines + ["\n"] * (end - len(lines))
        lines[start:end] = sent
    linecache.cache[source.file] = (0, None, lines, source.file)  # no time, so it never expires
