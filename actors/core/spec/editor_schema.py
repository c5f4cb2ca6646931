"""Widen the API's JSON Schema of a spec to the spellings that jobctl accepts in a YAML file."""

from __future__ import annotations

from typing import Any, Final

from actors.core.spec.form import ALSO, AS_WRITTEN

_LOCAL_PATHS: Final = ("cwd", "module")  # jobctl resolves these before a node sees them
_NESTED: Final = ("items", "additionalProperties", "anyOf", "oneOf", "allOf")


def widen_for_files(schema: Any, key: str = "") -> Any:
    """Return the widened schema of the value of a key."""
    if isinstance(schema, list):
        return [widen_for_files(each, key) for each in schema]
    if not isinstance(schema, dict):
        return schema
    wide = schema | {word: widen_for_files(schema[word], key) for word in _NESTED if word in schema}
    if properties := schema.get("properties"):
        wide["properties"] = {name: widen_for_files(properties[name], name) for name in properties}
    if key in AS_WRITTEN and schema.get("type") == "string":
        wide["type"] = ["string", "number", "boolean"]
    if key in _LOCAL_PATHS:
        wide.pop("pattern", None)
    if key == "type" and (aliases := [name for name in ALSO if ALSO[name] == schema.get("const")]):
        wide["enum"] = [wide.pop("const"), *aliases]
    return wide
