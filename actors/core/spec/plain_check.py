"""Recognize values that satisfy a plain JSON Schema, such as that of `list[int]`, directly.

This check is many times faster than `jsonschema`, which still judges every value that it doesn't
recognize, and explains the failures.
"""

from __future__ import annotations

from typing import Any, Final

_TYPES: Final[dict[type, tuple[str, ...]]] = {
    type(None): ("null",),
    bool: ("boolean",),
    int: ("integer", "number"),
    float: ("number",),
    str: ("string",),
    list: ("array",),
    dict: ("object",),
}
_CHECKED: Final = {"type", "properties", "required", "additionalProperties", "items", "anyOf"}
_PLAIN: Final = frozenset((*_CHECKED, "title", "description", "default", "$comment"))
_STEPS: Final = 200  # which also bound the depth of the recursion


class PlainCheck:
    """A single check. `steps` counts the parts of the value and the schema that it has visited."""

    def __init__(self) -> None:
        self.steps = 0

    def accepts(self, schema: Any, value: Any) -> bool:
        """Return True if a value is certainly valid, and False if it may not be."""
        self.steps += 1
        if self.steps > _STEPS or type(value) not in _TYPES:
            return False
        if type(schema) is not dict or not _PLAIN.issuperset(schema):
            return schema is True
        if "type" in schema and schema["type"] not in _TYPES[type(value)]:
            return False
        if "anyOf" in schema and not any(self.accepts(each, value) for each in schema["anyOf"]):
            return False
        if type(value) is list:
            return "items" not in schema or all(self.accepts(schema["items"], v) for v in value)
        if type(value) is not dict:
            return True
        named, other = schema.get("properties", {}), schema.get("additionalProperties", True)
        self.steps += len(required := schema.get("required", ()))
        return all(name in value for name in required) and all(
            self.accepts(named.get(name, other), item) for name, item in value.items()
        )
