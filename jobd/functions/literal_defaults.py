"""Find the defaults that are the same in a caller and in a job, unlike `day=date.today()`."""

from __future__ import annotations

import ast
from contextlib import suppress
from functools import lru_cache


@lru_cache(maxsize=64)
def literal_defaults(code: str, function: str) -> dict[str, str]:
    """Return the `repr` of each default that a module spells out for one of its functions."""
    kinds = (ast.FunctionDef, ast.AsyncFunctionDef)
    nodes = ast.walk(ast.parse(code))
    found = [each.args for each in nodes if isinstance(each, kinds) and each.name == function]
    literals = {}
    for args in found if len(found) == 1 else ():
        names, defaults = args.args + args.kwonlyargs, [*args.defaults, *args.kw_defaults]
        for name, default in zip(reversed(names), reversed(defaults), strict=False):
            with suppress(TypeError, ValueError):
                if default is not None:
                    literals[name.arg] = repr(ast.literal_eval(default))
    return literals
