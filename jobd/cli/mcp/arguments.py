"""Undo the changes that some assistants make to the arguments of a call."""

from __future__ import annotations

import json
from contextlib import suppress
from typing import Any, Final

import msgspec

_ORDERING: Final = "wait_for_previous"  # Gemini CLI adds it to every tool, and obeys it itself


def repaired_arguments(arguments: dict[str, Any], schema: dict[str, Any]) -> dict[str, Any]:
    """Drop the assistant's own argument, and parse objects and arrays that arrive as JSON text."""
    properties = schema.get("properties", {})
    return {
        name: _parsed(value, properties.get(name))
        for name, value in arguments.items()
        if name != _ORDERING or f'"{name}"' in json.dumps(schema)
    }


def _types(schema: object) -> set[str]:
    """Return the types that a schema names. Without any, it may accept a string."""
    keywords = schema if isinstance(schema, dict) else {}
    if named := keywords.get("type"):
        return set(named) if isinstance(named, list) else {named}
    choices = keywords.get("anyOf") or keywords.get("oneOf") or ()
    return {name for choice in choices for name in _types(choice)} or {"string"}


def _parsed(value: object, schema: object) -> object:
    types = _types(schema)
    if isinstance(value, str) and types & {"object", "array"} and "string" not in types:
        with suppress(ValueError, RecursionError):  # the check of the arguments reports it
            return msgspec.json.decode(value)
    return value
