"""Find the arguments that a function's limit and idempotency keys use, as in `${input.user}`."""

from __future__ import annotations

import re
from typing import Any, Final

from actors.core.python.groups import ARGUMENTS
from actors.core.python.unset_fields import Form

_ARGUMENT: Final = re.compile(r"\$\{input\.(\w+)")


def arguments_in_keys(spec: dict[str, Any]) -> frozenset[str]:
    """Return the names of the arguments without which a node can't fill in a spec's keys."""
    return frozenset(_ARGUMENT.findall(repr((spec.get("concurrency"), spec.get("idempotency")))))


def form_for(spec: dict[str, Any]) -> Form:
    """Return how to write the arguments' models. Keys need all fields, and a schema no marks."""
    if spec.get("input_schema"):
        return "unmarked" if arguments_in_keys(spec) else "shortened"
    return "marked" if arguments_in_keys(spec) else "compatible"


def limits_of_group(limits: Any) -> Any:
    """Return `concurrency` for a job of a map, whose input has the arguments under one key."""
    match limits:
        case [*several]:
            return list(map(limits_of_group, several))
        case {"key": str(key)}:
            return {**limits, "key": _ARGUMENT.sub(rf"${{input.{ARGUMENTS}.\1", key)}
    return limits
