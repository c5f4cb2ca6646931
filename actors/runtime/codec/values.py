"""Encodes plain values as msgpack, moving large byte strings into separate frames (blobs).

The arguments and results of calls have no declared type to bound them, so this module checks their
depth, their size and the number of blobs. A blob is replaced by a msgpack extension value that
holds its index in one byte. Values that msgpack can't represent, such as sets and classes, raise
`TypeError`. Nothing is pickled or silently converted, except that tuples arrive as lists.

Use this module only on the host's thread, because the packer reuses its buffer.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, Final, TypeAlias

import msgpack

from actors import limits
from actors.errors import TooLarge

Blob: TypeAlias = Any  # bytes, bytearray or memoryview; from the wire also a zmq.Frame

_LIFTED: Final = 1  # the ext type
_PACKER: Final = msgpack.Packer()
# fixmap, fixarray, array 16 and 32, map 16 and 32 (msgpack's spec.md)
_NO_CONTAINER: Final = bytes({*range(256)} - {*range(0x80, 0xA0), *range(0xDC, 0xE0)})
_CONTAINERS: Final = (list, dict)  # `list | dict` makes a new type at each look
_LARGE: Final = (bytes, bytearray, memoryview)


def encode_value(value: Any, parts: Sequence[Any] | None = None) -> tuple[bytes, tuple[Blob, ...]]:
    """Return a value's body and its blobs. Raises TypeError, TooLarge.

    `parts`: where large bytes are likely, by default the value and what it directly holds. Others
    are found too, at the price of being packed first.
    """
    if parts is None:
        parts = value if isinstance(value, list | tuple) else (value,)
    blobs: list[Blob] = []
    try:
        if not any(map(_is_large, parts)):
            body: bytes = _PACKER.pack(value)
            if len(body) <= limits.BLOB_FROM_BYTES:
                return body, ()
        body = _PACKER.pack(_lift(value, blobs, limits.ENVELOPE_DEPTH))
    except (ValueError, OverflowError) as error:
        raise TypeError(f"the value can't be sent: {error}") from None
    if len(body) > limits.ENVELOPE_BYTES // 2:
        raise TooLarge(
            f"the value has {len(body)} bytes without its blobs;"
            f" the limit is {limits.ENVELOPE_BYTES // 2}",
            remedy="send large data as bytes, which travel separately, or in several calls",
        )
    return body, tuple(blobs)


def decode_value(body: bytes | memoryview, blobs: tuple[Blob, ...] = ()) -> Any:
    """Return the value of a body. Raises ValueError for one that is none, or is too deep."""
    try:
        value = msgpack.unpackb(body, strict_map_key=False, ext_hook=partial(_unpacked, blobs))
    except (TypeError, RecursionError, OverflowError) as error:
        raise ValueError(str(error)) from None
    # A level begins with a byte of these, so few of them are not reason to look.
    if len(bytes(body).translate(None, _NO_CONTAINER)) >= limits.ENVELOPE_DEPTH:
        _check_depth(value)
    return value


def _unpacked(blobs: tuple[Blob, ...], code: int, data: bytes) -> Any:
    if code != _LIFTED or len(data) != 1 or data[0] >= len(blobs):
        raise ValueError(f"ext {code} is not a blob of this message")
    blob = blobs[data[0]]
    return blob if isinstance(blob, bytes) else bytes(blob)


def _is_large(value: Any) -> bool:
    return isinstance(value, _LARGE) and len(value) > limits.BLOB_FROM_BYTES


def _lift(value: Any, blobs: list[Blob], depth: int) -> Any:
    """Return the value with its large bytes moved to `blobs`. Raises ValueError, TooLarge."""
    if _is_large(value):
        if len(value) > limits.BLOB_BYTES:
            raise TooLarge(
                f"a byte string has {len(value)} bytes; the limit is {limits.BLOB_BYTES}"
                " (BLOB_BYTES)"
            )
        if len(blobs) == limits.BLOBS_PER_MESSAGE:
            raise TooLarge(
                f"more than {limits.BLOBS_PER_MESSAGE} large byte strings (BLOBS_PER_MESSAGE)"
            )
        blobs.append(bytes(value))  # a buffer could change before it is sent
        return msgpack.ExtType(_LIFTED, bytes((len(blobs) - 1,)))
    if depth == 0:
        raise ValueError(f"nested deeper than {limits.ENVELOPE_DEPTH} levels")
    if isinstance(value, dict):
        return {key: _lift(inner, blobs, depth - 1) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return [_lift(inner, blobs, depth - 1) for inner in value]
    return value


def _check_depth(value: Any) -> None:
    """Refuse a value that is too deep. Raises ValueError."""
    level = [value] if isinstance(value, _CONTAINERS) else []
    for _ in range(limits.ENVELOPE_DEPTH):
        if not level:
            return
        level = [
            inner
            for each in level
            for inner in (each.values() if isinstance(each, dict) else each)
            if isinstance(inner, _CONTAINERS)
        ]
    raise ValueError(f"nested deeper than {limits.ENVELOPE_DEPTH} levels")
