"""Parse query parameters into typed structs.

`msgspec.convert(strict=False)` would read `null` as None and keep the last value of a repeated key.
Here a text field accepts any text, an unknown key is an error, and only a list field may repeat.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from functools import cache, lru_cache
from typing import Annotated, Any, Final, Literal, TypeVar

import msgspec
from msgspec import Meta, inspect

from actors import limits
from actors.core.spec.quantity import DURATION_PATTERN, MOMENT_PATTERN, duration_ms, moment_ms
from actors.core.text.choices import with_choices
from actors.errors import InvalidInput

_Q = TypeVar("_Q", bound=msgspec.Struct)
# Patterns that only the documentation has: the handlers say better what is wrong.
Since = Annotated[
    str, Meta(extra_json_schema={"pattern": f"(?:{MOMENT_PATTERN})|(?:{DURATION_PATTERN})"})
]
Wait = Annotated[str, Meta(extra_json_schema={"pattern": f"(?:^[0-9]+$)|(?:{DURATION_PATTERN})"})]
TaskIndex = Annotated[int, Meta(ge=0, lt=limits.TASKS)]
Number = Annotated[int, Meta(ge=0, lt=2**53)]
NodeReference = Annotated[str, Meta(extra_json_schema={"minLength": 1})]  # an id or a name
PageSize = Annotated[int, Meta(ge=1, le=limits.LIST_ITEMS)]
Revision = Annotated[int, Meta(ge=0, le=2**53)]
_PLACE: Final = re.compile(r" - at `\$\.(\w+)[^`]*`")
_INTEGER: Final = re.compile(r"-?[0-9]{1,18}")
_BOOLEANS: Final = {"true": True, "1": True, "false": False, "0": False}


class NoQuery(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The query of a route without parameters."""


class SenderQuery(NoQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The query of a webhook's URL, which may have any parameters."""


class ChangeQuery(NoQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The parameters of every write. It waits until the node has applied `min_revision`."""

    min_revision: Revision | None = None


class ReadQuery(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The parameters of every read, which say how fresh the response must be.

    The read waits until the node has applied `min_revision`. With the `consistency` `local`, it
    sees this node's state. `session` is the same, but requires `min_revision`, which is the last
    X-JobD-Revision that the caller saw. `linearizable` sees every write that any node acknowledged
    before the read.
    """

    consistency: Literal["local", "session", "linearizable"] = "local"


class ListQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """The parameters of every list."""

    cursor: str | None = None
    limit: PageSize = 50


def parse_query(pairs: Collection[tuple[str, str]], into: type[_Q]) -> _Q:
    """Convert parameters to a struct. Raises InvalidInput, which names the parameter."""
    if issubclass(into, SenderQuery) or (into is ChangeQuery and not pairs):
        return into()
    fields = _fields(into)
    values: dict[str, list[str]] = {}
    for name, text in pairs:
        values.setdefault(name, []).append(text)
    taken: dict[str, Any] = {}
    for name, texts in values.items():
        type_ = fields.get(name)
        if type_ is None:
            known = ", ".join(sorted(fields)) or "none"
            raise InvalidInput(
                f"unknown query parameter {name!r}", remedy=f"This route takes: {known}."
            )
        if isinstance(type_, inspect.ListType | inspect.VarTupleType):
            taken[name] = [_coerce(name, text, type_.item_type) for text in texts]
        elif len(texts) > 1:
            raise InvalidInput(f"query parameter {name!r} was given {len(texts)} times")
        else:
            taken[name] = _coerce(name, texts[0], type_)
    try:
        return msgspec.convert(taken, into)
    except msgspec.ValidationError as e:
        raise InvalidInput(_in_words(with_choices(e, into), fields)) from None


@lru_cache(maxsize=8)
def wait_seconds(text: str) -> float:
    """Return the seconds of a `wait`, `30s` or `30`. Raises InvalidInput above WAIT_S."""
    ms = duration_ms(f"{text}s" if text.isdecimal() else text)
    if ms is None or ms > limits.WAIT_S * 1_000:
        raise InvalidInput(
            f"`wait` must be a duration up to {limits.WAIT_S}s (WAIT_S), not {text!r}"
        )
    return ms / 1_000


def moment_or_ago(name: str, text: str | None, now_ms: int) -> int:
    """Convert a timestamp, or a duration before now, to Unix milliseconds. None becomes 0.

    Raises InvalidInput, which names the parameter.
    """
    if text is None:
        return 0
    if (ago_ms := duration_ms(text)) is not None:
        return now_ms - ago_ms
    if (moment := moment_ms(text)) is None:
        wanted = "a timestamp such as 2026-12-01T09:00:00Z or a duration such as 10m"
        raise InvalidInput(f"{name} must be {wanted}, not {text!r}")
    return moment or 1  # 0 would mean that there is no bound


def period_of(since: str | None, until: str | None, now_ms: int) -> tuple[int, int]:
    """Return the bounds of a period in Unix milliseconds; 0 is no bound. Raises InvalidInput."""
    return moment_or_ago("since", since, now_ms), moment_or_ago("until", until or None, now_ms)


@cache
def _fields(struct: type[msgspec.Struct]) -> dict[str, inspect.Type]:
    """Return the types of a query's fields by name. The number of routes bounds the cache."""
    info = inspect.type_info(struct)
    assert isinstance(info, inspect.StructType)
    return {field.encode_name: _without_none(field.type) for field in info.fields}


def _in_words(error: str, fields: dict[str, inspect.Type]) -> str:
    """Rephrase an error of msgspec in terms of the query's parameters."""
    where = _PLACE.search(error)
    name = where[1] if where is not None else ""
    type_ = fields.get(name)
    if isinstance(type_, inspect.IntType) and type_.ge is not None and type_.le is not None:
        return f"{name} must be {type_.ge} to {type_.le}"
    return f"query parameter {name or '?'}: {_PLACE.sub('', error)}"


def _without_none(type_: inspect.Type) -> inspect.Type:
    if not isinstance(type_, inspect.UnionType):
        return type_
    (only,) = [t for t in type_.types if not isinstance(t, inspect.NoneType)]
    return only


def _coerce(name: str, text: str, type_: inspect.Type) -> str | int | bool:
    if isinstance(type_, inspect.IntType):
        if not _INTEGER.fullmatch(text):
            raise InvalidInput(f"query parameter {name!r} must be an integer, not {text!r}")
        return int(text)
    if isinstance(type_, inspect.BoolType):
        if text.lower() not in _BOOLEANS:
            raise InvalidInput(f"query parameter {name!r} must be true or false, not {text!r}")
        return _BOOLEANS[text.lower()]
    return text
