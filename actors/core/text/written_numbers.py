"""Remember how a JSON text wrote its numbers, so that `1.10` isn't inserted as `1.1`."""

from __future__ import annotations

import json
from typing import Any, Final, Self

import msgspec


class WrittenNumber(float):
    """A number with the text that it was read from. No record can hold one; see `plain`."""

    __slots__ = ("text",)
    text: str

    def __new__(cls, text: str) -> Self:
        """Read a JSON number."""
        number = super().__new__(cls, text)
        number.text = text
        return number


def read_number(text: str) -> float:
    """Read a JSON number with a fraction or an exponent. It is plain if that loses nothing."""
    number = float(text)
    is_usual = text == json.dumps(number) and text.encode() == msgspec.json.encode(number)
    return number if is_usual else WrittenNumber(text)


def _as_written(number: Any) -> msgspec.Raw:
    if not isinstance(number, WrittenNumber):
        raise TypeError(f"JSON has no {type(number).__name__}")
    return msgspec.Raw(number.text)


_DECODER: Final = msgspec.json.Decoder(float_hook=read_number)
_ENCODER: Final = msgspec.json.Encoder(enc_hook=_as_written)


def decode_written(data: bytes | str) -> Any:
    """Decode JSON, and keep the texts of its numbers. Raises msgspec.DecodeError."""
    return _DECODER.decode(data)


def encode_written(value: Any) -> bytes:
    """Encode a value as JSON, with its numbers as they were written."""
    return _ENCODER.encode(value)


def written_text(value: Any) -> str:
    """Return a value's JSON if only that can keep the texts of its numbers, and otherwise ""."""
    return encode_written(value).decode() if _has_written(value) else ""


def plain(value: Any) -> Any:
    """Return a JSON value with ordinary numbers."""
    if not _has_written(value):
        return value
    return json.loads(encode_written(value))  # unlike msgspec, it reads 1e999 as infinity


def _has_written(value: Any) -> bool:
    found: list[Any] = []
    try:
        msgspec.json.encode(value, enc_hook=found.append)
    except (RecursionError, UnicodeEncodeError):  # whoever takes the value refuses it
        return False
    return any(isinstance(each, WrittenNumber) for each in found)
