"""The keys that a decorator gives a spec: the default name, and the effect of later options."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, Final

from actors.core.python.app_name import APP
from actors.core.python.failures import class_name
from actors.model.spec_kind import with_long_retry
from jobd.functions.app_keys import AppKeys
from jobd.functions.merged_options import merged_options

NOT_FOR_MAPS: Final = ("trigger", "tasks", "idempotency", "input_schema", "output_schema")
_SHORT: Final = {
    "delay": ("trigger", "delay"),
    "at": ("trigger", "at"),
    "idempotency_key": ("idempotency", "key"),
}


def name_for(function: Callable[..., Any]) -> str:
    """Return the default name of the jobs of a function or a class."""
    return job_name(function.__name__)


def job_name(python_name: str) -> str:
    """Return the valid name of a job that is closest to a name in Python."""
    return re.sub(r"[^a-z0-9_]+", "-", python_name.lower()).strip("-_")[:63] or "function"


def with_stored_retries(keys: dict[str, Any]) -> dict[str, Any]:
    """Return keys with a long `retry`, and names for `retry_for`'s classes. Raises TypeError."""
    keys = with_long_retry(keys)
    retry = keys.get("retry")
    kinds = _listed(retry.get("retry_on")) if isinstance(retry, Mapping) else []
    if any(isinstance(each, type) for each in kinds):
        raise TypeError("`retry_on` takes kinds of failures; pass exceptions as `retry_for`")
    if keys.get("retry_for") is None:
        return keys
    return keys | {"retry_for": list(map(_exception_name, _listed(keys["retry_for"])))}


def _listed(value: object) -> list[object]:
    return list(value) if isinstance(value, list | tuple) else [value]


def _exception_name(kind: object) -> str:
    if isinstance(kind, type) and issubclass(kind, BaseException):
        return class_name(kind)
    if not isinstance(kind, str):
        raise TypeError(f"`retry_for` takes exception classes, or their names, not {kind!r}")
    return kind


def as_spec_keys(options: dict[str, Any]) -> dict[str, Any]:
    """Put `delay`, `at` and `idempotency_key` into their places in a spec."""
    keys = {key: each for key, each in options.items() if key not in _SHORT}
    for short, (section, key) in _SHORT.items():
        if (value := options.get(short)) is not None:
            literal = value.replace("${", "$${") if short == "idempotency_key" else value
            keys[section] = {**(keys.get(section) or {}), key: literal}
    return keys


def with_options(keys: dict[str, Any], options: dict[str, Any]) -> dict[str, Any]:
    """Return keys with the options of a method on top."""
    if isinstance(app := keys.get(APP), AppKeys):
        return app.merged(keys, options)
    return merged_options(keys, options)
