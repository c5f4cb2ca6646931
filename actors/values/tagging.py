"""Turn a value into JSON with tags, and back. Plain JSON loads none of the formats."""

from __future__ import annotations

import math
from typing import Any

from actors.core.python.plain_json import NotJson, is_scalar, to_json
from actors.core.python.tags import FILE, TAG, kind_of
from actors.values.value_files import ValueFiles


def to_tagged_json(value: Any, name: str, files: ValueFiles | None = None) -> str:
    """Return a value as JSON. Without `files`, its tags hold all data. Raises NotJson."""
    if type(value) is int and value.bit_length() < 64:  # the encoder takes far longer to start
        return str(value)
    try:
        if TAG not in (text := to_json(value, name)):
            return text
    except NotJson:
        pass
    try:
        return to_json(_tagged(value, name, files), name)
    except RecursionError:
        raise NotJson(f"{name} contains itself, or is nested too deeply") from None


def has_tags(text: str) -> bool:
    """Return whether a result of `to_tagged_json` is more than plain JSON."""
    return f'{{"{TAG}":' in text


def moved_to_file(text: str, name: str, files: ValueFiles) -> str:
    """Write JSON to a file, and return the JSON of its tag. Raises NotJson."""
    from actors.values.formats import write_value

    tag = write_value("json", text.encode(), name, files)
    return to_json(tag, name) if FILE in tag else text


def untagged(value: Any, name: str, files: ValueFiles) -> Any:
    """Return parsed JSON with the values for which its tags stand. Raises NotJson."""
    if type(value) is list:
        return [untagged(each, name, files) for each in value]
    if type(value) is not dict:
        return value
    if TAG not in value:
        return {key: untagged(each, name, files) for key, each in value.items()}
    from actors.values.formats import read_value

    read = read_value(value, name, files)
    if value[TAG] == "dict":
        return {key: untagged(each, name, files) for key, each in read.items()}
    return untagged(read, name, files) if value[TAG] == "json" else read


def _tagged(value: Any, name: str, files: ValueFiles | None) -> Any:
    if value is None or isinstance(value, str | int):
        return value
    if isinstance(value, float) or is_scalar(value):
        return value if math.isfinite(value) else {TAG: "float", "text": str(float(value))}
    if isinstance(value, list | tuple):
        return [_tagged(each, f"{name}[{i}]", files) for i, each in enumerate(value)]
    if isinstance(value, dict):
        parts = {key: _tagged(each, f"{name}[{key!r}]", files) for key, each in value.items()}
        return {TAG: "dict", "items": list(parts.items())} if TAG in parts else parts
    if not (kind := kind_of(type(value))):
        return value  # `to_json` says why it can't travel
    from actors.values.formats import write_value

    return write_value(kind, value, name, files)
