"""Encode and decode structs as Protocol Buffers.

Each field of a struct is annotated with its number, as in `name: Annotated[str, 1] = ""`. A field
is an integer, a boolean, a text, a struct, a tuple of these, or a dict of texts. Unknown fields are
skipped, and texts that aren't UTF-8 are repaired.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Annotated, Any, Final, NamedTuple, TypeVar, get_args, get_origin, get_type_hints

import msgspec

_VARINT: Final = 0
_SIZED: Final = 2
_FIXED_BYTES: Final = {1: 8, 5: 4}  # by wire type
_RANGE: Final = 2**64  # a negative number is sent as its two's complement


class Message(msgspec.Struct, frozen=True):
    """A message, and by itself the message that has no fields."""


M = TypeVar("M", bound=Message)


class _Entry(Message, frozen=True):
    """An entry of a map."""

    key: Annotated[str, 1] = ""
    value: Annotated[str, 2] = ""


class _Field(NamedTuple):
    name: str
    kind: type  # of one value
    collection: type | None  # tuple or dict, if the field is repeated


@cache
def _fields(kind: type) -> dict[int, _Field]:
    fields = {}
    for name, hint in get_type_hints(kind, include_extras=True).items():
        if get_origin(hint) is Annotated:
            own, number = get_args(hint)
            collection = get_origin(own) if get_origin(own) in (tuple, dict) else None
            single = _Entry if collection is dict else next(iter(get_args(own)), own)
            fields[number] = _Field(name, single, collection)
    return fields


def encode(message: Message) -> bytes:
    """Return the bytes of a message. Fields that are None, zero or empty are left out."""
    parts = []
    for number, (name, _, collection) in _fields(type(message)).items():
        value = getattr(message, name)
        if collection is dict:
            value = [_Entry(*entry) for entry in value.items()]
        elif collection is None:
            value = [value] if value else []
        for each in value:
            if isinstance(each, int):
                parts += [_varint(number << 3 | _VARINT), _varint(each % _RANGE)]
            else:
                data = each.encode() if isinstance(each, str) else encode(each)
                parts += [_varint(number << 3 | _SIZED), _varint(len(data)), data]
    return b"".join(parts)


def _varint(number: int) -> bytes:
    digits = bytearray()
    while number > 0x7F:
        digits.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes([*digits, number])


def decode(kind: type[M], data: bytes) -> M:
    """Return the message that these bytes hold. Raises ValueError."""
    fields = _fields(kind)
    values: dict[str, Any] = {}
    repeated: dict[_Field, list[Any]] = {}
    for number, raw in _records(data):
        if (field := fields.get(number)) is None:
            continue
        if field.collection is None:
            values[field.name] = _value(field.kind, raw)
        else:
            repeated.setdefault(field, []).append(_value(field.kind, raw))
    for (name, _, collection), items in repeated.items():
        values[name] = {e.key: e.value for e in items} if collection is dict else tuple(items)
    return kind(**values)


def _value(kind: type, raw: int | bytes) -> Any:
    if isinstance(raw, int) != issubclass(kind, int):
        raise ValueError("a field has the wrong type")
    if isinstance(raw, int):
        return kind(raw - _RANGE if raw >= _RANGE // 2 else raw)
    return decode(kind, raw) if issubclass(kind, Message) else raw.decode(errors="replace")


def _records(data: bytes) -> Iterator[tuple[int, int | bytes]]:
    """Yield the number and the value of each field."""
    at = 0
    while at < len(data):
        tag, at = _read_varint(data, at)
        number, wire_type = divmod(tag, 8)
        if wire_type in _FIXED_BYTES:
            size = _FIXED_BYTES[wire_type]
        elif wire_type in (_VARINT, _SIZED):
            size, at = _read_varint(data, at)
        else:
            raise ValueError(f"unknown wire type {wire_type}")
        if wire_type == _VARINT:
            yield number, size
        elif (at := at + size) <= len(data):
            yield number, data[at - size : at]
        else:
            raise ValueError("a field is cut short")


def _read_varint(data: bytes, at: int) -> tuple[int, int]:
    """Return a number, and the position after it."""
    number = 0
    for index, byte in enumerate(data[at : at + 10]):
        number |= (byte & 0x7F) << 7 * index
        if byte <= 0x7F:
            return number % _RANGE, at + index + 1
    raise ValueError("a number has no end")
