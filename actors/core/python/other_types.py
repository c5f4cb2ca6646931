"""Teach msgspec the types that it lacks: paths, counters, and the values that travel as tags."""

from __future__ import annotations

import importlib
from collections import Counter
from collections.abc import Callable
from pathlib import PurePath
from types import NoneType, UnionType
from typing import Any, Union, get_args, get_origin

import msgspec

from actors.core.python.plain_json import is_scalar, number_of
from actors.core.python.tags import kind_of


def is_known(annotation: Any) -> bool:
    """Return whether `load_other` supports a type."""
    cls = get_origin(annotation) or annotation
    return isinstance(cls, type) and (
        issubclass(cls, PurePath) or cls is Counter or bool(kind_of(cls))
    )


def describes_itself(annotation: Any) -> bool:
    """Return whether all values of a type arrive in that type without a conversion."""
    cls = get_origin(annotation) or annotation
    cls = get_origin(getattr(cls, "__value__", None)) or cls  # `NDArray` may be an alias
    if cls in (Union, UnionType, list, dict):
        return all(map(describes_itself, get_args(annotation)))
    is_tagged = isinstance(cls, type) and bool(kind_of(cls))
    return is_tagged or cls in (Any, NoneType, bool, int, float, str)


def dump_other(value: Any) -> Any:
    """Return a value as plain JSON. Raises TypeError."""
    if isinstance(value, PurePath):
        return value.as_posix()
    return value.isoformat() if kind_of(type(value)) == "timestamp" else number_of(value)


def load_other(annotation: Any, value: Any) -> Any:
    """Return a value in its annotated type. msgspec refuses a result of another type."""
    cls = get_origin(annotation) or annotation
    if cls is Counter:
        (key,) = get_args(annotation) or (Any,)
        counts = dict[key, int | float]  # type: ignore[valid-type]
        return Counter(msgspec.convert(value, counts, str_keys=True, dec_hook=load_other))
    if kind_of(cls) == "array" and isinstance(value, list):
        return importlib.import_module("numpy").array(value)
    is_text = issubclass(cls, PurePath) or kind_of(cls) == "timestamp"
    return cls(value) if is_text and isinstance(value, str) else value


def dump_for_tags(value: Any, dump: Callable[[Any], Any] = dump_other) -> Any:
    """Return a value as JSON's types, except for the parts that travel as tags."""
    spared: dict[int, tuple[bytearray, Any]] = {}  # msgspec lets only their placeholders pass

    def spare(part: Any) -> Any:
        if is_scalar(part):
            return number_of(part)
        if not kind_of(type(part)):
            return dump(part)
        placeholder = bytearray()
        spared[id(placeholder)] = (placeholder, part)
        return placeholder

    def filled(part: Any) -> Any:
        if isinstance(part, dict):
            return {key: filled(each) for key, each in part.items()}
        if isinstance(part, list | tuple):
            return list(map(filled, part))
        return spared[id(part)][1] if id(part) in spared else part

    binary = (bytes, bytearray)
    return filled(msgspec.to_builtins(value, str_keys=True, builtin_types=binary, enc_hook=spare))


def binary_bytes(dumped: Any) -> int:
    """Return the size of all `bytes` in a result of `dump_for_tags`."""
    if isinstance(dumped, dict | list):
        return sum(map(binary_bytes, dumped.values() if isinstance(dumped, dict) else dumped))
    return len(dumped) if isinstance(dumped, bytes | bytearray) else 0
