"""Compare a value with the value that its receiver would get.

Encoders lose data without an error: the fields of a subclass, the text of a `SecretStr`, or the
type of a date in a `dict[str, Any]`. Plain JSON may stand for its annotated type. An object's
*state*, its attributes that aren't fields, doesn't travel, so the receiver has to derive it again.
"""

from __future__ import annotations

import dataclasses
import inspect
import math
from collections.abc import Collection, Iterator
from contextlib import suppress
from datetime import datetime
from enum import Enum
from functools import cached_property
from types import ModuleType
from typing import Any, Final, NamedTuple

from actors.core.python.plain_json import is_scalar
from actors.core.python.tags import kind_of

_SCALARS: Final = (str, int, float, bool, type(None))
_JSON: Final = (*_SCALARS, list, tuple, dict)
_STORES: Final = ("__dict__", "__pydantic_private__", "__pydantic_extra__")  # of attributes
_CONSTRUCTORS: Final = ("__init__", "__post_init__", "__attrs_post_init__", "model_post_init")
_VARYING: Final = frozenset(("time", "strftime", "now", "utcnow", "today", "random", "randint"))
_MISSING: Final = object()


class Difference(NamedTuple):
    """A change at a path such as `.days[0]`. `state` is the path of the attribute that has it."""

    path: str
    change: str
    state: str = ""
    may_vary: bool = False  # a constructor sets the attribute, and reads the clock or draws numbers


def differences(sent: Any, got: Any, *, only_fields: bool = False) -> Iterator[Difference]:
    """Yield the changes, but only the first change in each attribute of an object's state."""
    return _Comparison(only_fields=only_fields).of(sent, got, "", "")


class _Comparison:
    def __init__(self, *, only_fields: bool) -> None:
        self._only_fields = only_fields
        self._seen: set[tuple[int, int]] = set()  # an attribute may lead back to its owner

    def of(self, sent: Any, got: Any, path: str, attribute: str) -> Iterator[Difference]:
        """Compare two parts, which belong to the state if they are inside an `attribute`."""
        if sent is got:
            return
        if attribute:
            sent, got = _comparable(sent), _comparable(got)
        if (keys := _common_keys(sent, got)) is not None:
            for key in keys:
                if type(each := sent[key]) not in _SCALARS or (each == got[key]) is not True:
                    yield from self.of(each, got[key], f"{path}[{key!r}]", attribute)
        elif isinstance(got, type(sent)) and (fields := _fields(sent, attribute)) is not None:
            if (pair := (id(sent), id(got))) not in self._seen:
                self._seen.add(pair)
                for name in fields:
                    parts = getattr(sent, name, None), getattr(got, name, None)
                    yield from self.of(*parts, f"{path}.{name}", attribute)
                if not self._only_fields:
                    yield from self._state(sent, got, path, fields, is_nested=bool(attribute))
        elif change := _change(sent, got, is_state=bool(attribute)):
            yield Difference(path, change)

    def _state(
        self, sent: Any, got: Any, path: str, fields: Collection[str], *, is_nested: bool
    ) -> Iterator[Difference]:
        kind = type(sent)
        for store in _STORES:
            arrived = getattr(got, store, None) or {}
            for name, each in (getattr(sent, store, None) or {}).items():
                is_internal = name.startswith("_" if is_nested else "__")
                is_cached = isinstance(getattr(kind, name, None), cached_property)
                if name in fields or is_internal or is_cached:
                    continue
                place, other = f"{path}.{name}", arrived.get(name, getattr(kind, name, _MISSING))
                if found := next(self.of(each, other, place, name), None):
                    yield found._replace(state=place, may_vary=_may_vary(kind, name))


def _common_keys(sent: Any, got: Any) -> Collection[Any] | None:
    if isinstance(sent, list | tuple) and isinstance(got, list | tuple) and len(sent) == len(got):
        return range(len(sent))
    if isinstance(sent, dict) and isinstance(got, dict) and sent.keys() == got.keys():
        return sent.keys()
    return None


def _fields(value: Any, attribute: str) -> Collection[str] | None:
    """Return the fields of an object that is compared by its parts, or else None."""
    kind = type(value)
    if dataclasses.is_dataclass(kind):
        return [field.name for field in dataclasses.fields(value)]
    if hasattr(kind, "__attrs_attrs__"):
        return [field.name for field in kind.__attrs_attrs__ if field.eq]
    # A private attribute often holds a library's bookkeeping, such as that of SQLAlchemy.
    is_open = attribute[:1].isalpha() and not (_has_equality(kind) or _is_named(value))
    others = getattr(kind, "__struct_fields__", () if is_open else None)
    return getattr(kind, "model_fields", others)


def _comparable(value: Any) -> Any:
    """Replace the values of NumPy, PyTorch and pandas, whose `==` returns no bool."""
    with suppress(TypeError, ValueError, RuntimeError):  # as for a sparse tensor
        array = value.to_numpy() if hasattr(type(value), "to_numpy") else value
        return array.tolist() if hasattr(type(array), "tolist") else array
    return value


def _change(sent: Any, got: Any, *, is_state: bool) -> str:
    if got is _MISSING:
        return "would be lost"
    if not is_state and kind_of(type(sent)) in ("array", "frame", "series") and type(got) in _JSON:
        return "" if is_scalar(sent) else f"would arrive as {type(got).__name__}"
    if not is_state and type(sent) in _JSON and type(got) not in _JSON:
        return ""
    if is_scalar(sent) and math.isnan(sent):
        sent = math.nan
    if not isinstance(got, type(sent)):
        kinds = f"{type(got).__name__} instead of {type(sent).__name__}"
        return f"would arrive as {kinds}" if _is_unequal(sent, got) else ""
    if _is_named(sent):  # each instance has its own closures and bound methods
        differs = getattr(sent, "__qualname__", sent) != getattr(got, "__qualname__", got)
    elif isinstance(sent, float) and math.isnan(sent):
        differs = not math.isnan(got)
    elif isinstance(sent, datetime):  # in the hour that a zone repeats, `==` is always false
        differs = is_state and sent.isoformat() != got.isoformat()
    else:
        differs = _has_equality(type(sent)) and _is_unequal(sent, got)
    return "would arrive with another value" if differs else ""


def _is_unequal(sent: Any, got: Any) -> bool:
    try:
        return (sent == got) is False  # NumPy doesn't return a bool
    except (ValueError, RuntimeError):  # some containers can't be compared
        return False


def _may_vary(kind: type, attribute: str) -> bool:
    methods = (vars(base).get(name) for base in kind.__mro__ for name in _CONSTRUCTORS)
    codes = (getattr(inspect.unwrap(each), "__code__", None) for each in methods if each)
    return any(
        attribute in code.co_names and _VARYING.intersection(code.co_names)
        for code in codes
        if code
    )


def _is_named(value: Any) -> bool:
    return inspect.isroutine(value) or isinstance(value, type | Enum | ModuleType)


def _has_equality(kind: Any) -> bool:
    return kind.__eq__ is not object.__eq__
