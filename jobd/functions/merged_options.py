"""Merge the options of an app, a function and a call, so that one key keeps the others."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from actors.model.spec_kind import with_long_retry

_WHOLE: Final = ("input", "input_schema", "output_schema")  # None is a value in these
_TRIGGERS: Final = ("at", "cron", "delay", "event", "every", "serve", "stream", "webhook")
_RIVALS: Final = {"node": "pool", "pool": "node"}


def merged_options(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    """Return options with others on top. Mappings are merged, and None removes a key."""
    old, new = dict(old), dict(new)
    if "retry" in old and "retry" in new:
        old, new = with_long_retry(old), with_long_retry(new)
    if _kinds_of(new.get("trigger")) - _kinds_of(old.get("trigger")):
        old.pop("trigger", None)  # its settings belong to another kind of trigger
    before, after = old.get("placement"), new.get("placement")
    if isinstance(before, Mapping) and isinstance(after, Mapping):
        replaced = {rival for key, rival in _RIVALS.items() if after.get(key)}
        old["placement"] = {key: each for key, each in before.items() if key not in replaced}
    whole = {key: new.pop(key) for key in _WHOLE if key in new}
    return _merged(old, new) | whole


def _kinds_of(trigger: object) -> set[str]:
    keys = trigger if isinstance(trigger, Mapping) else ()
    return {str(key).partition("_")[0] for key in keys}.intersection(_TRIGGERS)


def _merged(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    merged = dict(old)
    for key, value in new.items():
        if value is None:
            merged.pop(key, None)
        elif isinstance(value, Mapping):
            merged[key] = _merged(old[key] if isinstance(old.get(key), Mapping) else {}, value)
        else:
            merged[key] = value
    return merged
