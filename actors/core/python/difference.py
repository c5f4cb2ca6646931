"""Compare a value with the value that its receiver would get.

Encoders lose data without an error: the fields of a subclass, the text of a `SecretStr`, or the
type of a date in a `dict[str, Any]`. Plain JSON may stand for its annotated type.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable
from datetime import datetime
from typing import Any, Final

_JSON: Final = (str, int, float, bool, type(None), list, tuple, dict)


def difference(sent: Any, got: Any) -> str:
    """Describe the first change, as in `.when would arrive as str`. Return "" if there is none."""
    if isinstance(sent, list | tuple) and isinstance(got, list | tuple) and len(sent) == len(got):
        return _first("[{}]", zip(range(len(sent)), sent, got, strict=True))
    if isinstance(sent, dict) and isinstance(got, dict) and sent.keys() == got.keys():
        return _first("[{!r}]", ((key, each, got[key]) for key, each in sent.items()))
    if type(sent) in _JSON and type(got) not in _JSON:
        return ""
    if not isinstance(got, type(sent)):
        is_equal = (sent == got) is not False  # NumPy doesn't return a bool
        return "" if is_equal else f" would arrive as {_kind(got)} instead of {_kind(sent)}"
    if (names := _fields(sent)) is not None:
        return _first(".{}", ((n, getattr(sent, n, None), getattr(got, n, None)) for n in names))
    # A time in the hour that a zone repeats equals no time with a fixed offset.
    is_comparable = not isinstance(sent, datetime) and _has_equality(type(sent))
    return " would arrive with another value" if is_comparable and (sent == got) is False else ""


def _first(place: str, parts: Iterable[tuple[Any, Any, Any]]) -> str:
    for key, sent, got in parts:
        if found := difference(sent, got):
            return place.format(key) + found
    return ""


def _fields(value: object) -> Iterable[str] | None:
    if dataclasses.is_dataclass(value):
        return [field.name for field in dataclasses.fields(value)]
    return getattr(type(value), "model_fields", getattr(value, "__struct_fields__", None))


def _has_equality(kind: Any) -> bool:
    return kind.__eq__ is not object.__eq__


def _kind(value: object) -> str:
    return type(value).__name__
