"""Change a job's spec in its written form, for flags and for resumes.

The result is validated like any other spec, so a change that contradicts another key is an error.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from actors.core.supervisor.volume import volumes_of
from actors.model.spec_kind import with_long_retry
from jobd.client.sent_again import with_sent

# The key for which a mapping's short form stands: `cache: 7d` is `cache: {ttl: 7d}`.
_SHORT_FOR: Final = {
    "artifacts": "paths",
    "build": "context",
    "cache": "ttl",
    "event": "type",
    "gpu": "count",
}
_WHOLE: Final = ("args", "command", "cron", "entrypoint", "type")
_USERS_OWN: Final = ("environment", "input", "input_schema", "labels", "modules", "output_schema")
_RIVALS: Final = {
    "shell": ("cmd", "args", "command"),
    "command": ("shell",),
    "cmd": ("shell",),
    "node": ("pool",),
    "pool": ("node",),
    "image": ("build",),
    "build": ("image",),
    "context": ("set",),  # the folder of a build is sent again
}


class Setting(NamedTuple):
    """The whole value for a key, which may be inside mappings. None removes the key."""

    path: tuple[str, ...]
    value: Any


def changed(spec: dict[str, Any], keys: Mapping[str, Any]) -> dict[str, Any]:
    """Return a spec in which `keys` replace single values, and add to mappings and lists."""
    keys = with_long_retry(dict(keys))
    if "retry" in keys and spec.get("on_failure"):
        keys = {"on_failure" if key == "retry" else key: value for key, value in keys.items()}
    result: dict[str, Any] = _merged("", spec, keys)
    return result


def with_setting(
    mapping: dict[str, Any], setting: Setting, *, is_users_own: bool = False
) -> dict[str, Any]:
    """Return a mapping with a setting. Raises ValueError if its path leads into another value."""
    (key, *rest), value = setting
    if rest:
        inner = mapping.get(key)
        if inner is None and value is None:
            return mapping
        inner = {} if inner is None else inner if is_users_own else _long_form(key, inner)
        if not isinstance(inner, dict):
            raise ValueError(f"{key} is not a mapping")
        is_inside = is_users_own or key in _USERS_OWN
        value = with_setting(inner, Setting(tuple(rest), value), is_users_own=is_inside)
    kept = dict(mapping) if is_users_own else _without_rivals(mapping, {key: value})
    kept.pop(key, None)
    return kept if value is None else kept | {key: value}


def _merged(key: str, old: Any, new: Any) -> Any:
    if old is None or new is None or key in _WHOLE:
        return new
    if key == "input":  # null is a value there
        return old | new if isinstance(old, dict) and isinstance(new, dict) else new
    old, new = _long_form(key, old), _long_form(key, new)
    if isinstance(new, list):
        return _extended(key, old if isinstance(old, list) else [old], new)
    if not isinstance(new, dict):
        return new
    if not isinstance(old, dict):
        return old  # a mistake in the file, which validation reports
    if key in _USERS_OWN:
        return {k: item for k, item in (old | new).items() if item is not None or k not in new}
    merged = {name: _merged(name, old.get(name), value) for name, value in new.items()}
    return _without_rivals(old, new) | merged


def _long_form(key: str, value: Any) -> Any:
    if key == "retry":
        return with_long_retry({key: value})[key]
    return {_SHORT_FOR[key]: value} if key in _SHORT_FOR and not isinstance(value, dict) else value


def _without_rivals(old: dict[str, Any], new: dict[str, Any]) -> dict[str, Any]:
    """Return a mapping without the keys that set the same things as `new`, in any spelling."""
    rivals = {each for key in new if new[key] is not None for each in _RIVALS.get(key, ())}
    for key in new:
        name = key.removesuffix("_secs").removesuffix("_ms")
        rivals |= {name, f"{name}_secs", f"{name}_ms"}
    return {key: value for key, value in old.items() if key not in rivals}


def _extended(key: str, old: list[Any], new: list[Any]) -> list[Any]:
    """Return the entries of both lists. A new entry overrides an old entry for the same thing."""
    added: list[Any] = []
    for entry in new:
        if key == "files" and isinstance(entry, str | os.PathLike):
            old, added = with_sent([*old, *added], entry), []
            continue
        same = [each for each in old if _identity(key, each) == _identity(key, entry)]
        old = [each for each in old if each not in same]
        added.append(_merged("", same[0], entry) if same else entry)
    return [*old, *added]


def _identity(key: str, entry: Any) -> Any:
    """Return the part of an entry that must be unique in its list."""
    if key == "concurrency" and isinstance(entry, dict):
        return entry.get("key"), entry.get("per"), entry.get("per_secs"), entry.get("per_ms")
    if key == "volumes":
        return volumes_of({key: [entry]})[0].get("target")
    if key == "files" and isinstance(entry, dict) and "dataset" in entry:
        return "dataset", entry.get("target") or entry["dataset"]
    return entry
