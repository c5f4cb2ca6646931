"""Read the spec of a function as a node would, as far as that is possible without a node."""

from __future__ import annotations

import time
from typing import Any, Final

import msgspec

from actors.core.spec import job_from_mapping
from actors.model.spec import JobSpec
from jobd.client.json_value import json_of
from jobd.functions.definition import Definition

# A client resolves these keys, or they can be checked only together with a call's input.
_UNCHECKED: Final = (
    *("code", "files", "project", "extras", "groups"),
    *("cache", "concurrency", "idempotency", "input_schema"),
)


def local_spec(definition: Definition) -> JobSpec:
    """Return the spec without the keys that can't be checked here. Raises InvalidSpec."""
    return _read(definition, {})


def keyed_spec(definition: Definition, args: tuple[Any, ...], kwargs: dict[str, Any]) -> JobSpec:
    """Like `local_spec`, but with the idempotency key of a call. Also raises TypeError."""
    if not (idempotency := definition.keys().get("idempotency")):
        return local_spec(definition)
    given = definition.call_spec(definition.input_of(args, kwargs)).get("input", {})
    needed = {name: given[name] for name in definition.key_arguments if name in given}
    template = str(idempotency.get("key", "")).replace("$${", "$ {")  # a literal has no holes
    return _read(definition, {"idempotency": {**idempotency, "key": template}, "input": needed})


def _read(definition: Definition, added: dict[str, Any]) -> JobSpec:
    keys = definition.keys()
    given = {key: each for key, each in keys.items() if each is not None and key not in _UNCHECKED}
    given |= added
    return job_from_mapping(msgspec.json.decode(json_of(given)), now_ms=int(time.time() * 1000))
