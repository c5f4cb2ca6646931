"""Finds the variable that a name means in a statement, and the decorators that must run again."""

from __future__ import annotations

import ast
import inspect
from functools import partial, reduce
from types import CellType, FunctionType
from typing import Any

from actors.sent_code.members import functions_of
from actors.sent_code.needs import variables_of
from actors.sent_code.sources import find
from actors.sent_code.syntax import Function, dotted, first_line
from actors.sent_code.watch import MISSING, Read


class Scope:
    """A definition's statement, with its globals and the variables of the functions around it."""

    def __init__(self, definition: type | FunctionType) -> None:
        self.written, (self.namespace, sent_cells) = find(definition)
        self._cells = dict(sent_cells)
        for function in functions_of(definition):
            cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
            self._cells.update(cells)

    def cell(self, name: str) -> CellType | None:
        """Return the variable of a function around the statement, or None for a global."""
        if name not in self._cells:
            for function in reversed(self.written.enclosing):
                if name in variables_of(function):
                    value = self._running(function).get(name, MISSING)
                    self._cells[name] = CellType() if value is MISSING else CellType(value)
                    break
        return self._cells.get(name)

    def reader(self, name: str) -> Read:
        """Return a function that gives a variable's current value, or MISSING."""
        if cell := self.cell(name):
            return partial(_contents, cell)
        return partial(self.namespace.get, name, MISSING)

    def decorators(self) -> int:
        """Return the number of decorators below `@actors.remote`, or of all if that is absent."""
        decorators = self.written.statement.decorator_list
        below = (n for n, each in enumerate(reversed(decorators)) if self._is_remote(each))
        return next(below, len(decorators))

    def _is_remote(self, decorator: ast.expr) -> bool:
        path = dotted(decorator.func if isinstance(decorator, ast.Call) else decorator)
        if not path:
            return False
        found = self.reader(path[0])()
        if found is MISSING:
            return path[-1] == "remote"
        found = reduce(lambda owner, name: getattr(owner, name, None), path[1:], found)
        return (getattr(found, "__module__", "") or "").startswith(
            "actors."
        ) and found.__name__ == "remote"

    def _running(self, function: Function) -> dict[str, Any]:
        """Return the variables of a function if it is among the callers. No closure has them."""
        frame = inspect.currentframe()
        while frame := frame and frame.f_back:
            code = frame.f_code
            is_there = first_line(function) <= code.co_firstlineno <= function.lineno
            if is_there and (code.co_filename, code.co_name) == (
                self.written.text.file,
                function.name,
            ):
                return dict(frame.f_locals)
        return {}


def _contents(cell: CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:
        return MISSING
