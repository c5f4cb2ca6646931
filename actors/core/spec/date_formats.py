"""Refuse inputs that don't match the `format` of a date or a time, or warn if that is ignored.

In JSON Schema 2020-12, `format` only describes a value, so the validator accepts these inputs.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterator
from datetime import datetime
from itertools import islice
from typing import Any, Final

from actors.core.spec.ignored_codes import refusal_text
from actors.core.spec.problems import Path, shown
from actors.model.notice import Notice

MALFORMED_DATE: Final = "malformed_date"
_REMEDY: Final = "correct the value, or remove its schema's `format`"
_EXAMINED_VALUES: Final = 1000  # so that a large input doesn't delay the node
_DAY: Final = r"\d{4}-\d\d-\d\d"
_FORMATS: Final = {
    "date": (_DAY, "2024-12-31"),
    "date-time": (rf"{_DAY}T\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)", "2024-12-31T18:30:00Z"),
}


def date_problems(
    schema: Any, value: Any, *, may_have_templates: bool = False
) -> Iterator[tuple[Path, str]]:
    """Yield the reason to refuse each malformed date in a value."""
    for path, cause in _malformed(schema, value, (), may_have_templates=may_have_templates):
        yield path, refusal_text(MALFORMED_DATE, cause, _REMEDY)


def checked_dates(schema: Any) -> set[str]:
    """Return the properties of an object's schema that can hold nothing but a date or a time."""
    properties = schema.get("properties", {}) if isinstance(schema, dict) else {}
    return {
        name
        for name, each in properties.items()
        if isinstance(each, dict) and each.get("type") == "string"
        if each.get("format") in tuple(_FORMATS) and len(properties) <= _EXAMINED_VALUES
    }


def date_warnings(schema: Any, value: Any, path: Path = ()) -> Iterator[tuple[Path, Notice]]:
    """Yield a warning for each malformed date in a value that was accepted."""
    for where, cause in _malformed(schema, value, path, may_have_templates=True):
        yield where, Notice(MALFORMED_DATE, f"{cause}, but is passed on as it is", _REMEDY)


def _malformed(
    schema: Any, value: Any, path: Path, *, may_have_templates: bool
) -> Iterator[tuple[Path, str]]:
    """Yield the malformed dates in a value, its `properties` and its `items`."""
    waiting = deque([(schema, value, path)])
    room = _EXAMINED_VALUES
    while waiting:
        schema, value, path = waiting.popleft()
        if not isinstance(schema, dict):
            continue
        is_known = isinstance(value, str) and not (may_have_templates and "${" in value)
        if is_known and (cause := _cause(schema, value)):
            yield path, cause
        parts = list(islice(_parts(schema, value, path), room))
        room -= len(parts)
        waiting.extend(parts)


def _parts(schema: dict[str, Any], value: Any, path: Path) -> Iterator[tuple[Any, Any, Path]]:
    if isinstance(value, dict) and isinstance(properties := schema.get("properties"), dict):
        for name, item in value.items():
            if name in properties:
                yield properties[name], item, (*path, name)
    elif isinstance(value, list) and "items" in schema:
        for index, item in enumerate(value):
            yield schema["items"], item, (*path, index)


def _cause(schema: dict[str, Any], value: str) -> str:
    name = schema.get("format")
    if not isinstance(name, str) or name not in _FORMATS:
        return ""
    if value == schema.get("default") == "":  # the date is optional
        return ""
    pattern, example = _FORMATS[name]
    if re.fullmatch(pattern, value.upper()) and _exists(value.upper()):
        return ""
    return f"{shown(value)} is not a {name} such as {example}"


def _exists(text: str) -> bool:
    try:
        datetime.fromisoformat(text)
    except ValueError:
        return False
    return True
