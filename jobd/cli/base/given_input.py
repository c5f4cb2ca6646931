"""Read the values of `--input`: JSON, `@FILE` or `K=V`."""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure

_Number = Callable[[str], float]
_TYPES: Final = {
    bool: {"boolean"},
    int: {"integer", "number"},
    float: {"number"},
    type(None): {"null"},
    list: {"array"},
    dict: {"object"},
}


def read_argument(text: str) -> bytes:
    """Return the bytes that an argument stands for: itself, `@file`, or `@-` for stdin."""
    if not text.startswith("@"):
        return text.encode()
    if text == "@-":
        return sys.stdin.buffer.read()
    try:
        return Path(text[1:]).read_bytes()
    except OSError as e:
        raise Failure(f"{text[1:]}: {e.strerror}", exit_code=USAGE) from None


def read_input(
    texts: Sequence[str], before: Any = None, schema: Any = None, number: _Number = float
) -> Any:
    """Return an input: `before` with the keys of each JSON object, file and K=V.

    Any other JSON replaces the input. The input's JSON Schema decides whether a V is text. `number`
    reads the numbers that aren't integers. Raises Failure.
    """
    value = before
    for given in (_json(text, number) for text in texts if not _is_pair(text)):
        value = value | given if isinstance(value, dict) and isinstance(given, dict) else given
    if not (pairs := [text.partition("=") for text in texts if _is_pair(text)]):
        return value
    if not isinstance(value, dict | None):
        raise Failure(
            "--input K=V sets a key, but the input is not a JSON object",
            remedy="Give the whole input as JSON.",
            exit_code=USAGE,
        )
    schemas = (schema.get("properties") if isinstance(schema, dict) else None) or {}
    return (value or {}) | {key: _value(text, schemas.get(key), number) for key, _, text in pairs}


def input_key(texts: Sequence[str], spec: Any = None) -> dict[str, Any]:
    """Return the key `input` that --input gives a job's spec, or nothing. Raises Failure."""
    old = spec if isinstance(spec, dict) else {}
    return {"input": read_input(texts, old.get("input"), old.get("input_schema"))} if texts else {}


def _is_pair(text: str) -> bool:
    return "=" in text and not text.lstrip().startswith(("{", "[", '"', "@", "="))


def _json(text: str, number: _Number) -> Any:
    try:
        return json.loads(read_argument(text), parse_float=number)
    except (ValueError, RecursionError) as e:
        raise Failure(
            f"--input is not JSON or K=V: {e}",
            remedy=(
                "JSON strings need quotes. To pass a text file, pipe `jq -Rs . FILE` into "
                "`--input @-`."
            ),
            exit_code=INVALID_SPEC,
        ) from None


def _value(text: str, schema: Any, number: _Number) -> Any:
    """Return an input's value: the text for a string input, and otherwise its JSON, if valid.

    Where it may be either, a number that JSON writes in another way is text: the version 1.10.
    """
    try:
        value = json.loads(text)
    except (ValueError, RecursionError):
        return text
    known = schema if isinstance(schema, dict) else {}
    asked = known.get("type") or []
    types = {asked} if isinstance(asked, str) else {*asked}
    if isinstance(value, str):
        return value
    if text in known.get("enum", ()) or (types & {"string"} and not types & _TYPES[type(value)]):
        return text
    is_other = isinstance(value, float) and json.dumps(value) != text
    if is_other and (not types or "string" in types):
        return text
    return json.loads(text, parse_float=number)
