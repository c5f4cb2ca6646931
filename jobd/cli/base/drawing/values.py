"""Show structured values, such as a job's input or an event's data, without JSON's punctuation."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from itertools import islice
from typing import Any, Final

from jobd.cli.base.drawing.words import words

_CHARS: Final = 400
_ITEMS: Final = 20
_DEPTH: Final = 4


def value_text(value: Any) -> str:
    """Return a value as `region=eu sizes=(1, 2)`, or its beginning if it is large."""
    text = "" if value is None else _text(value, 0)
    return text if len(text) <= _CHARS else f"{text[:_CHARS]}…"


def json_text(text: str) -> str:
    """Return the `value_text` of a JSON array or object. Any other text stays as it is."""
    if text.startswith(("[", "{")):
        with suppress(ValueError, RecursionError):
            return value_text(json.loads(text))
    return text


def as_facts(record: Mapping[str, Any]) -> dict[str, str]:
    """Return a label and a text for each field that has a value."""
    return {words(key).capitalize(): value_text(value) for key, value in record.items() if value}


def _text(value: Any, depth: int) -> str:
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if not isinstance(value, dict | list):
        return str(value)
    if depth == _DEPTH:
        return "(…)"
    if isinstance(value, dict):
        text = " ".join(f"{key}={_text(value[key], depth + 1)}" for key in islice(value, _ITEMS))
    else:
        text = ", ".join(_text(item, depth + 1) for item in value[:_ITEMS])
    if len(value) > _ITEMS:
        text += f" and {len(value) - _ITEMS:,} more"
    return f"({text})" if depth else text
