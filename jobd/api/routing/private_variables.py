"""Hide the values of variables from a principal that can't submit jobs.

`perform` passes every response to such a principal through `without_values`, so a new route or
field is covered by default. Only a handler that turns a spec into text, or that compares two specs,
has to call this module itself.
"""

from __future__ import annotations

import re
from contextlib import aclosing
from typing import Any, Final, TypeVar, cast

import msgspec
from msgspec.structs import asdict, replace

from jobd.api.routing.call import Answer, Items, Reply, Stream
from jobd.api.routing.principal import Principal

T = TypeVar("T")

HIDDEN: Final = "***"
# The user chooses the keys in these fields, so an `environment` there holds no variables.
_DATA: Final = frozenset(
    (
        *("input", "inputs", "input_schema", "output", "outputs", "output_schema"),
        *("result", "partial_result", "data", "value", "filter", "labels"),
    )
)
# A warning about a variable quotes the part of its value that looks like `$NAME`.
_QUOTED: Final = re.compile(r"(^\S*\.environment\.\w+: |^).*(?= is not expanded here)")
_NESTED: Final = (msgspec.Struct, dict, list)


def answer_without_values(answer: Answer) -> Answer:
    """Return an answer in which no variable has its value."""
    if isinstance(answer, Reply):
        return replace(answer, value=without_values(answer.value))
    return Stream(_items(answer.items)) if isinstance(answer, Stream) else answer


async def _items(items: Items) -> Items:
    async with aclosing(items) as batches:
        async for batch in batches:
            yield [item._replace(data=without_values(item.data)) for item in batch]


def without_values(shown: T, instead: str | None = HIDDEN) -> T:
    """Return a view or a spec whose variables have only their names, at any depth."""
    if isinstance(shown, msgspec.Struct):
        changes = _changes(asdict(shown), instead)
        return replace(shown, **changes) if changes else shown
    if isinstance(shown, dict):
        return cast("T", shown | _changes(shown, instead))
    if isinstance(shown, list):
        return cast("T", [without_values(item, instead) for item in shown])
    return shown


def has_values(spec: dict[str, Any]) -> bool:
    """Return whether a spec sets a variable to anything but a secret."""
    return without_values(spec) != without_values(spec, None)


def may_compare(principal: Principal, spec: dict[str, Any]) -> bool:
    """Return whether a principal may learn that its spec equals a stored one.

    Otherwise a preview would confirm a guessed value.
    """
    return principal.sees_values or not has_values(spec)


def _changes(fields: dict[str, Any], instead: str | None) -> dict[str, Any]:
    return {
        key: _field(key, value, instead)
        for key, value in fields.items()
        if value and isinstance(value, _NESTED) and key not in _DATA
    }


def _field(key: str, value: Any, instead: str | None) -> Any:
    if key == "environment" and isinstance(value, dict):  # a mapping in it names a secret
        return {name: each if isinstance(each, dict) else instead for name, each in value.items()}
    if key == "jobs" and isinstance(value, dict):  # a step may have any name, such as `input`
        return {name: without_values(step, instead) for name, step in value.items()}
    if key == "warnings" and isinstance(value, list):
        return list(map(_without_quote, value))
    return without_values(value, instead)


def _without_quote(warning: Any) -> Any:
    if isinstance(warning, str) and ".environment." in warning:
        return _QUOTED.sub(rf"\1{HIDDEN}", warning, count=1)
    if ".environment." in getattr(warning, "path", ""):
        message, text = (_QUOTED.sub(HIDDEN, t, count=1) for t in (warning.message, warning.text))
        return replace(warning, message=message, text=text)
    return warning
