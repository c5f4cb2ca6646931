"""Tells data from code, and finds the classes and the code inside data."""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Iterable
from enum import Enum
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import Any, Final, NamedTuple

SCALARS: Final = frozenset({type(None), bool, int, float, complex, str, bytes, range})
CONTAINERS: Final = frozenset({list, tuple, dict, set, frozenset})
_DATA_PACKAGES: Final = frozenset(
    {"collections", "datetime", "decimal", "fractions", "pathlib", "uuid"}
)
_FIELDS: Final = ("__dataclass_fields__", "__pydantic_fields__", "__struct_fields__")
_CODE: Final = (type, FunctionType, BuiltinFunctionType, MethodType, ModuleType)


class Contents(NamedTuple):
    """What a value consists of."""

    records: frozenset[type]  # the classes of its dataclasses, enums and named tuples
    has_code: bool
    is_plain: bool  # it has nothing but data


NOTHING: Final = Contents(frozenset(), False, True)


def is_remote(thing: Any) -> bool:
    """Return whether something is an actor class or a remote function."""
    return getattr(type(thing), "is_remote_definition", False) is True


def is_record(cls: type) -> bool:
    """Return whether the instances of a class travel as its name and their fields."""
    return not issubclass(cls, type) and (
        issubclass(cls, Enum)
        or any(hasattr(cls, listing) for listing in _FIELDS)
        or (issubclass(cls, tuple) and hasattr(cls, "_fields"))
    )


def is_data(thing: Any) -> bool:
    """Return whether something is a value of its own, whatever it contains."""
    cls = type(thing)
    return cls in SCALARS or cls in CONTAINERS or _is_library_data(cls) or is_record(cls)


def contents_of(value: Any) -> Contents:
    """Look through a value."""
    if type(value) in SCALARS:
        return NOTHING
    records, has_code, is_plain = set(), False, True
    found, seen = [value], {id(value)}
    for each in found:  # the list grows
        cls = type(each)
        if isinstance(each, _CODE) or is_remote(each):
            has_code, is_plain = True, False
        elif not is_data(each):
            is_plain = False
        elif cls not in CONTAINERS and is_record(cls):
            records.add(cls)
        for parts in _parts(each):
            if not SCALARS.issuperset(map(type, parts)):
                new = {id(part): part for part in parts if id(part) not in seen}
                seen.update(new)
                found += [part for part in new.values() if type(part) not in SCALARS]
    return Contents(frozenset(records), has_code, is_plain)


def _is_library_data(cls: type) -> bool:
    numpy = sys.modules.get("numpy")
    return cls.__module__.partition(".")[0] in _DATA_PACKAGES or (
        numpy is not None and issubclass(cls, numpy.ndarray | numpy.generic)
    )


def _parts(value: Any) -> list[Iterable[Any]]:
    if isinstance(value, dict):
        return [value.keys(), value.values()]
    if isinstance(value, list | tuple | set | frozenset | deque):
        return [value]
    if not is_record(cls := type(value)):
        return []
    fields = [name for listing in _FIELDS for name in getattr(cls, listing, ())]
    return [[getattr(value, name, None) for name in fields]]
