"""Read and write messages that are declared as structs, in any version that they declare.

Numbers are big endian. A string follows its length in 16 bits, and bytes and arrays follow theirs
in 32 bits. The length -1 means null. A field that a version lacks keeps its default.

In a *flexible* message, a length is a varint that is greater by one. Its header and each of its
structs end with tagged fields, which JobD skips and never writes.

Rules of this file:
- A length is checked against the remaining bytes before anything is allocated.
- All arrays of a message share a budget of `KAFKA_REQUEST_ITEMS`, which bounds the decoding time.
"""

from __future__ import annotations

import io
import math
import struct
from collections.abc import Callable, Sized
from functools import cache, partial
from types import UnionType
from typing import Annotated, Any, Final, NamedTuple, TypeVar, get_args, get_origin, get_type_hints

import msgspec

from actors import limits
from actors.errors import InvalidInput, TooLarge

_INT16: Final = struct.Struct(">h")
_INT32: Final = struct.Struct(">i")
_BYTE: Final = struct.Struct(">B")
_NO_TAGS: Final = b"\0"

Int8 = Annotated[int, struct.Struct(">b")]
Int16 = Annotated[int, _INT16]
Int32 = Annotated[int, _INT32]
Int64 = Annotated[int, struct.Struct(">q")]


class Versions(NamedTuple):
    """The first and the last version that have a field or a request."""

    first: int
    last: int = 2**15


class Message(msgspec.Struct, frozen=True):
    """A message or a part of one, with its fields in their order on the wire."""


class Flexible(Message, frozen=True):
    """A message or a part of one that is flexible in all its versions."""


M = TypeVar("M", bound=Message)


class Reader:
    """A position in a frame. Its methods raise InvalidInput, or TooLarge for too many items."""

    def __init__(self, frame: bytes, most_items: float = math.inf) -> None:
        self._frame = frame
        self._at = 0
        self._items_left = min(most_items, limits.KAFKA_REQUEST_ITEMS)
        self._is_flexible = False

    def message(self, kind: type[M], version: int) -> M:
        """Read a message. Like Kafka, it leaves alone any bytes that follow."""
        self._is_flexible = issubclass(kind, Flexible)
        if self._is_flexible:
            self.skip_tags()  # of the header
        message: M = _form(kind, version).read(self)
        return message

    def _take(self, size: int) -> bytes:
        start, self._at = self._at, self._at + size
        if self._at > len(self._frame):
            raise InvalidInput(f"the request ends inside the field at byte {start}")
        return self._frame[start : self._at]

    def number(self, form: struct.Struct) -> int:
        """Read a number or a boolean."""
        number: int = form.unpack(self._take(form.size))[0]
        return number

    def _varint(self) -> int:
        number = 0
        for shift in range(0, 35, 7):
            byte = self.number(_BYTE)
            number |= (byte & 127) << shift
            if byte < 128:
                return number
        raise InvalidInput(f"the number before byte {self._at} is too long")

    def skip_tags(self) -> None:
        """Step over tagged fields."""
        for _ in self._items(self._varint()):
            self._varint()
            self._take(self._varint())

    def _length(self, form: struct.Struct, nullable: bool) -> int | None:
        length = self._varint() - 1 if self._is_flexible else self.number(form)
        if length == -1 and nullable:
            return None
        if not 0 <= length <= len(self._frame) - self._at:
            raise InvalidInput(f"the length {length} before byte {self._at} is impossible")
        return length

    def data(self, nullable: bool) -> bytes | None:
        """Read bytes."""
        length = self._length(_INT32, nullable)
        return None if length is None else self._take(length)

    def text(self, nullable: bool) -> str | None:
        """Read a string."""
        length = self._length(_INT16, nullable)
        try:
            return None if length is None else self._take(length).decode()
        except UnicodeDecodeError:
            raise InvalidInput(f"the string before byte {self._at} is not UTF-8") from None

    def array(self, item: Callable[[Reader], Any], nullable: bool) -> list[Any] | None:
        """Read an array."""
        count = self._length(_INT32, nullable)
        return None if count is None else [item(self) for _ in self._items(count)]

    def _items(self, count: int) -> range:
        self._items_left -= count
        if self._items_left < 0:
            raise TooLarge(
                f"the request has over {limits.KAFKA_REQUEST_ITEMS} items (KAFKA_REQUEST_ITEMS)"
            )
        return range(count)


class _Writer:
    """The bytes of a message so far."""

    def __init__(self, most_items: float, is_flexible: bool) -> None:
        self.buffer = io.BytesIO()
        self.put = self.buffer.write
        self.items_left = most_items
        self._is_flexible = is_flexible
        if is_flexible:
            self.put(_NO_TAGS)  # of the header

    def length(self, form: struct.Struct, value: Sized | None) -> None:
        """Write the length of a value."""
        length = -1 if value is None else len(value)
        if not self._is_flexible:
            self.put(form.pack(length))
            return
        rest = length + 1
        while rest > 127:
            self.put(_BYTE.pack(rest & 127 | 128))
            rest >>= 7
        self.put(_BYTE.pack(rest))


def encode(message: Message, version: int, most_items: float = math.inf) -> bytes:
    """Return the bytes of a message in a version. Raises TooLarge for too many items."""
    writer = _Writer(most_items, isinstance(message, Flexible))
    _form(type(message), version).write(message, writer)
    return writer.buffer.getvalue()


class _Form(NamedTuple):
    """How the values of one type are read and written."""

    read: Callable[[Reader], Any]
    write: Callable[[Any, _Writer], object]


@cache
def _form(kind: Any, version: int) -> _Form:
    if get_origin(kind) is Annotated:
        kind, mark, *_ = get_args(kind)
        if isinstance(mark, struct.Struct):
            return _number_form(mark)
    nullable = isinstance(kind, UnionType)
    if nullable:
        kind = get_args(kind)[0]
    if kind is bool:
        return _number_form(struct.Struct(">?"))
    if kind is str:
        return _Form(partial(Reader.text, nullable=nullable), _write_text)
    if kind is bytes:
        return _Form(partial(Reader.data, nullable=nullable), _write_data)
    if get_origin(kind) is list:
        item = _form(get_args(kind)[0], version)
        read = partial(Reader.array, item=item.read, nullable=nullable)
        return _Form(read, partial(_write_array, item))
    return _message_form(kind, version)


def _number_form(form: struct.Struct) -> _Form:
    return _Form(
        partial(Reader.number, form=form), lambda value, writer: writer.put(form.pack(value))
    )


def _message_form(kind: type[Message], version: int) -> _Form:
    hints = get_type_hints(kind, include_extras=True)
    fields = [
        (name, _form(hints[name], version))
        for name in kind.__struct_fields__
        if _is_in(hints[name], version)
    ]

    has_tags = issubclass(kind, Flexible)

    def read(reader: Reader) -> Message:
        message = kind(**{name: form.read(reader) for name, form in fields})
        if has_tags:
            reader.skip_tags()
        return message

    def write(message: Message, writer: _Writer) -> None:
        for name, form in fields:
            form.write(getattr(message, name), writer)
        if has_tags:
            writer.put(_NO_TAGS)

    return _Form(read, write)


def _is_in(hint: Any, version: int) -> bool:
    marks = [mark for mark in get_args(hint) if isinstance(mark, Versions)]
    return all(mark.first <= version <= mark.last for mark in marks)


def _write_text(text: str | None, writer: _Writer) -> None:
    _write_data(None if text is None else text.encode(), writer, _INT16)


def _write_data(data: bytes | None, writer: _Writer, length: struct.Struct = _INT32) -> None:
    writer.length(length, data)
    writer.put(data or b"")


def _write_array(item: _Form, items: list[Any] | None, writer: _Writer) -> None:
    writer.length(_INT32, items)
    writer.items_left -= len(items or ())
    if writer.items_left < 0:
        raise TooLarge("the message has too many items")
    for each in items or ():
        item.write(each, writer)
