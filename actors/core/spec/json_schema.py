"""Validate the JSON Schemas (2020-12) of inputs and outputs, and validate values against them.

Rules of this file:
1. A schema can refer only to itself. Nothing is ever fetched.
2. A check takes at most `CHECK_STEPS` steps, or fewer if an enclosing budget has fewer left (see
   `effort` and `bounded_validator`). Large outputs are still checked off the event loop.
3. Any exception that a hostile schema causes in the validator is reported as a problem of the
   schema.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import islice
from typing import Any, Final

from actors.core.spec.bounded_validator import (
    BadPatternError,
    schema_validator,
    value_validator,
)
from actors.core.spec.effort import Effort, TooManyStepsError, take
from actors.core.spec.long_check import known_or_short
from actors.core.spec.plain_check import PlainCheck
from actors.core.spec.problems import Path, shown
from actors.limits import CHECK_STEPS

_DIALECT: Final = "https://json-schema.org/draft/2020-12/schema"
_LISTED: Final = 20
_MESSAGE_CHARACTERS: Final = 200

# The steps that sound schemas took to check. Every call of a Python function submits the same ones.
_sound: Final[dict[str, int]] = {}
_KEPT: Final = 256
_KEPT_CHARACTERS: Final = 8192

Found = list[tuple[Path, str]]


def schema_problems(schema: dict[str, Any]) -> Found:
    """Return what is wrong with a schema; paths are relative to it."""
    text = repr(schema)
    if (steps := _sound.get(text)) is not None:
        with suppress(TooManyStepsError):  # the verdict must not depend on what was seen before
            take(steps)
            return []
    with Effort(CHECK_STEPS) as effort:
        found = _collect(lambda: schema_validator().iter_errors(schema))
    found = found or list(_reference_problems(schema))
    if not found and len(text) <= _KEPT_CHARACTERS:
        if len(_sound) >= _KEPT:
            _sound.clear()
        _sound[text] = effort.most - effort.left
    return found


def value_problems(schema: dict[str, Any], value: Any, most: int = _LISTED) -> Found:
    """Return what is wrong with a value under a checked schema; paths are relative to the value.

    Raises LongCheckError within a decision that is to be short.
    """
    with suppress(Exception):  # rules 2 and 3: the full check reports it
        if (check := PlainCheck()).accepts(schema, value):
            take(check.steps)
            return []
    return known_or_short(
        lambda: _collect(lambda: value_validator(schema).iter_errors(value), most),
        schema,
        value,
        most,
    )


def _collect(check: Callable[[], Iterator[Any]], most: int = _LISTED) -> Found:
    try:
        with Effort(CHECK_STEPS):
            return [(tuple(error.absolute_path), _told(error)) for error in islice(check(), most)]
    except TooManyStepsError as error:
        return [((), str(error))]
    except Exception as error:  # rule 3
        return [((), f"the schema can't be used: {type(error).__name__}: {error}"[:300])]


def _told(error: Any) -> str:
    """A message begins with the value and ends with what is wrong with it: both ends stay."""
    message: str = error.message
    if isinstance(error.cause, BadPatternError):
        message = f"{shown(error.instance)} is not a valid pattern: {error.cause}"
    half = _MESSAGE_CHARACTERS // 2
    return message if len(message) <= 2 * half else f"{message[:half]} ... {message[-half:]}"


def _reference_problems(schema: dict[str, Any]) -> Iterator[tuple[Path, str]]:
    """Find references that lead out of the schema or nowhere, and other dialects."""
    from referencing import Registry
    from referencing.jsonschema import DRAFT202012

    resource = DRAFT202012.create_resource(schema)
    resolver = Registry().with_resource("", resource).resolver()
    for path, item in _walk(schema, ()):
        if path[-1] == "$schema" and (item != _DIALECT or len(path) > 1):
            yield path, f"$schema must be {_DIALECT}, and may appear only at the top level"
        elif path[-1] in ("$ref", "$dynamicRef"):
            try:
                resolver.lookup(item)
            except Exception:  # rule 3
                yield (
                    path,
                    f"{shown(item)} is not in this schema, and external references are not fetched",
                )


def _walk(value: Any, path: Path) -> Iterator[tuple[Path, str]]:
    """Yield every text in a value with its path."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from _walk(item, (*path, key))
    elif isinstance(value, list):
        for i, item in enumerate(value):
            yield from _walk(item, (*path, i))
    elif isinstance(value, str):
        yield path, value
