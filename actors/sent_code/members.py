"""Finds what the body of a class defined."""

from __future__ import annotations

import ast
import sys
from contextlib import suppress
from functools import cached_property, partialmethod, singledispatchmethod
from types import FunctionType
from typing import Any


def functions_of(definition: type | FunctionType) -> list[FunctionType]:
    """Return a function itself, or those that were written in a class, behind any decorators."""
    if not isinstance(definition, type):
        return [definition]
    prefix = f"{definition.__qualname__}."
    members = list(vars(definition).values())
    seen = {id(each) for each in members}
    for member in members:  # the list grows
        for each in _behind(member, prefix):
            if id(each) not in seen:
                seen.add(id(each))
                members.append(each)
    return [
        each
        for each in members
        if type(each) is FunctionType
        and each.__code__.co_qualname.startswith(prefix)
        and "__annotate" not in each.__code__.co_name
    ]


def assigned_in(statement: ast.ClassDef) -> dict[str, ast.expr | None]:
    """Return the attributes and fields in a class's body, with the last expression for each."""
    found: dict[str, ast.expr | None] = {}
    for each in statement.body:
        match each:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, value):
                if not name.startswith("__"):
                    found[name] = value
    return found


def differences(cls: type, statement: ast.ClassDef) -> int:
    """Count the attributes, fields and constants in which a class differs from a statement."""
    assigned = assigned_in(statement)
    members = {name: each.value for name, each in getattr(cls, "__members__", {}).items()}
    fields = {name for name in (*_annotated(cls), *members) if not name.startswith("__")}
    values = {**vars(cls), **vars(cls).get("_field_defaults", {}), **members}
    constants = {name: each.value for name, each in assigned.items() if type(each) is ast.Constant}
    return (
        len(fields - assigned.keys())
        + len(assigned.keys() - fields - values.keys())
        + sum(repr(values.get(name)) != repr(each) for name, each in constants.items())
    )


def _annotated(cls: type) -> dict[str, Any]:
    if sys.version_info >= (3, 14):
        import annotationlib

        return annotationlib.get_annotations(cls, format=annotationlib.Format.FORWARDREF)
    return dict(vars(cls).get("__annotations__", {}))


def wrapped_by(wrapper: Any) -> Any:
    """Return the function that `functools.wraps` recorded, or None."""
    if isinstance(wrapper, type):
        return None
    with suppress(AttributeError):
        return object.__getattribute__(wrapper, "__wrapped__")  # a handle would invent one
    return None


def _behind(member: Any, prefix: str) -> list[Any]:
    if isinstance(member, type):
        return list(vars(member).values()) if member.__qualname__.startswith(prefix) else []
    if isinstance(member, property):
        return [member.fget, member.fset, member.fdel]
    if isinstance(member, cached_property | partialmethod | singledispatchmethod):
        return [member.func]
    found = [wrapped_by(member)]
    if type(member) is FunctionType and not member.__code__.co_qualname.startswith(prefix):
        for cell in member.__closure__ or ():
            with suppress(ValueError):
                found.append(cell.cell_contents)
    return found
