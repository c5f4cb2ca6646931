"""Hide the values of variables, and data that may hold secrets, from those who can't submit jobs.

`perform` passes every response to such a principal through `answer_for`, so a new route or
field is covered by default. Only a handler that turns a spec into text, or that compares two specs,
has to call this module itself.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import aclosing
from typing import Any, Final, NamedTuple, TypeVar, cast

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
# These fields are emptied in a view that is `withheld` (see `actors/core/job/output.py`).
_WITHHELD: Final[dict[str, Any]] = {
    **dict.fromkeys(("output", "output_json", "outputs", "result", "partial_result")),
    "command": "",
    "spec": {},
    "inputs": {},
    "inputs_summary": "",
}
_NESTED: Final = (msgspec.Struct, dict, list)


def is_reader(principal: Principal) -> bool:
    """Return whether a principal reads everyone's work, but can't submit any.

    A narrow token and an isolated job reach only their own work, and get its results.
    """
    return bool(principal.scopes) and not principal.sees_values


def answer_for(principal: Principal, answer: Answer) -> Answer:
    """Return an answer without the values that a principal may not see."""
    if principal.sees_values:
        return answer
    hide = _Hiding(HIDDEN, empties_withheld=is_reader(principal)).applied
    if isinstance(answer, Reply):
        return replace(answer, value=hide(answer.value))
    return Stream(_items(answer.items, hide)) if isinstance(answer, Stream) else answer


async def _items(items: Items, hide: Callable[[Any], Any]) -> Items:
    async with aclosing(items) as batches:
        async for batch in batches:
            yield [item._replace(data=hide(item.data)) for item in batch]


def without_values(shown: T, instead: str | None = HIDDEN) -> T:
    """Return a view or a spec whose variables have only their names, at any depth."""
    return _Hiding(instead).applied(shown)


def has_values(spec: dict[str, Any]) -> bool:
    """Return whether a spec sets a variable to anything but a secret."""
    return without_values(spec) != without_values(spec, None)


def may_compare(principal: Principal, spec: dict[str, Any]) -> bool:
    """Return whether a principal may learn that its spec equals a stored one.

    Otherwise a preview would confirm a guessed value.
    """
    return principal.sees_values or not has_values(spec)


class _Hiding(NamedTuple):
    instead: str | None  # of each value
    empties_withheld: bool = False

    def applied(self, shown: T) -> T:
        if isinstance(shown, msgspec.Struct):
            fields = asdict(shown)
            changes = self._changes(fields)
            if self.empties_withheld and fields.get("withheld"):
                changes |= {key: empty for key, empty in _WITHHELD.items() if key in fields}
            return replace(shown, **changes) if changes else shown
        if isinstance(shown, dict):
            return cast("T", shown | self._changes(shown))
        if isinstance(shown, list):
            return cast("T", list(map(self.applied, shown)))
        return shown

    def _changes(self, fields: dict[str, Any]) -> dict[str, Any]:
        return {
            key: self._field(key, value)
            for key, value in fields.items()
            if value and isinstance(value, _NESTED) and key not in _DATA
        }

    def _field(self, key: str, value: Any) -> Any:
        if key == "environment" and isinstance(value, dict):  # a mapping in it names a secret
            return {
                k: each if isinstance(each, dict) else self.instead for k, each in value.items()
            }
        if key == "jobs" and isinstance(value, dict):  # a step may have any name, such as `input`
            return {name: self.applied(step) for name, step in value.items()}
        return self.applied(value)
