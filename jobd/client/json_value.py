"""Encode a caller's value as JSON. NaN and infinity are rejected instead of becoming null."""

from __future__ import annotations

import math
from typing import Any, Final

import msgspec

from actors.errors import InvalidInput

_ENCODER: Final = msgspec.json.Encoder()


def json_of(value: Any) -> bytes:
    """Return a value as JSON. Raises InvalidInput for NaN or infinity, TypeError for a type."""
    encoded = _ENCODER.encode(value)
    if b"null" in encoded:  # which is how the encoder writes those numbers
        plain = msgspec.to_builtins(value, builtin_types=(bytes,), enc_hook=lambda raw: None)
        if found := _not_finite(plain):
            raise InvalidInput(
                f"${found}, which JSON can't represent",
                remedy="Replace it with None, or with a string.",
            )
    return encoded


def _not_finite(value: Any) -> str:
    """Describe the first such number, as in `.readings[1] is nan`; "" if there is none."""
    if isinstance(value, float):
        return "" if math.isfinite(value) else f" is {value}"
    if isinstance(value, dict):
        for key, item in value.items():
            if found := _not_finite(item):
                return f".{key}{found}"
    elif isinstance(value, list | tuple):
        for index, item in enumerate(value):
            if found := _not_finite(item):
                return f"[{index}]{found}"
    return ""


def json_fields(**fields: Any) -> bytes:
    """Return a JSON object without the fields that are None."""
    return json_of({key: value for key, value in fields.items() if value is not None})
