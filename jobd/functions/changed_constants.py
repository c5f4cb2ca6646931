"""Warn if this process has changed a module's constants, which a job reads from the source."""

from __future__ import annotations

import ast
from collections import Counter
from contextlib import suppress
from functools import lru_cache
from typing import Any, Final

from actors.model.notice import Notice
from jobd.functions.source import MAIN_GUARDS
from jobd.notices import report_once

_LITERAL_CHARS: Final = 4096  # each submission compares them
_MUTATORS: Final = ("add", "append", "extend", "insert", "pop", "setdefault", "sort", "update")


def warn_of_changed_constants(module: Any, code: str) -> None:
    """Compare a module's variables with the literals in its source."""
    now = vars(module)
    for name, written in _constants(code).items():
        value = now.get(name, written)
        with suppress(Exception):  # an array in a list can't be compared
            if type(value) is type(written) and value == written:
                continue
        text = (
            f"{module.__name__}.{name} has changed in this process, but jobs get the value in its "
            "file"
        )
        remedy = "pass the new value as an argument"
        report_once(Notice("changed_constant", text, remedy))


@lru_cache(maxsize=256)
def _constants(code: str) -> dict[str, object]:
    """Return the small literals that the module reads, and that it doesn't change itself."""
    body = [
        each
        for each in ast.parse(code).body
        if not (isinstance(each, ast.If) and ast.unparse(each.test) in MAIN_GUARDS)
    ]
    writes: Counter[str] = Counter()
    read, filled = set(), set()
    for node in (node for each in body for node in ast.walk(each)):
        match node:
            case ast.Name(id=name, ctx=ast.Load()):
                read.add(name)
            case ast.Name(id=name) | ast.alias(asname=str(name)) | ast.alias(name=name):
                writes[name] += 1
            case ast.Subscript(value=ast.Name(id=name), ctx=ast.Store() | ast.Del()):
                filled.add(name)
            case ast.Attribute(value=ast.Name(id=name), attr=method) if method in _MUTATORS:
                filled.add(name)
    found = {}
    for statement in body:
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), value=value):
                if value and name in read and name not in filled and writes[name] == 1:
                    with suppress(ValueError, TypeError):
                        found[name] = ast.literal_eval(value)
    return {name: each for name, each in found.items() if len(repr(each)) <= _LITERAL_CHARS}
