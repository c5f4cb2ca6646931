"""Warn about inputs that don't match the `format` of a date or a time.

In JSON Schema 2020-12, `format` only describes a value, so these inputs are valid.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterator
from datetime import datetime
from itertools import islice
from typing import Any, Final

from actors.core.spec.problems import Path, shown
from actors.model.notice import Notice

_EXAMINED_VALUES: Final = 1000  # so that a large input doesn't delay the node
_DAY: Final = r"\d{4}-\d\d-\d\d"
_FORMATS: Final = {
    "date": (_DAY, "2024-12-31"),
    "date-time": (rf"{_DAY}T\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)", "2024-12-31T18:30:00Z"),
}


def date_warnings(schema: Any, value: Any, path: Path = ()) -> Iterator[tuple[Path, Notice]]:
    """Yield the malformed dates in a value, its `properties` and its `items`."""
    waiting = deque([(schema, value, path)])
    room = _EXAMINED_VALUES
    while waiting:
        schema, value, path = waiting.popleft()
        if not isinstance(schema, dict):
            continue
        if warning := _warning(schema.get("format"), value):
            yield path, warning
        parts = list(islice(_parts(schema, value, path), room))
        room -= len(parts)
        waiting.extend(parts)


def _parts(schema: dict[str, Any], value: Any, path: Path) -> Iterator[tuple[Any, Any, Path]]:
    if isinstance(value, dict) and isinstance(properties := schema.get("properties"), dict):
        for name, item in value.items():
            yield properties.get(name), item, (*path, name)
    elif isinstance(value, list) and "items" in schema:
        for index, item in enumerate(value):
            yield schema["items"], item, (*path, index)


def _warning(name: Any, value: Any) -> Notice | None:
    if not isinstance(name, str) or name not in _FORMATS:
        return None
    if not isinstance(value, str) or "${" in value:  # a template has no value yet
        return None
    pattern, example = _FORMATS[name]
    if re.fullmatch(pattern, value.upper()) and _exists(value.upper()):
        return None
    text = f"{shown(value)} is not a {name} such as {example}, but is passed on as it is"
    return Notice("malformed_date", text, "correct the value, or remove its schema's `format`")


def _exists(text: str) -> bool:
    try:
        datetime.fromisoformat(text)
    except ValueError:
        return False
    return True
