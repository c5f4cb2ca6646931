"""The keys that an app adds to the specs of its functions, servers and schedules."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any, Final

from actors.core.python.app_name import APP
from actors.core.python.variables import DEPLOYED

APP_VARIABLE: Final = "JOBD_APP"
_NAME_CHARS: Final = 63
_OF_CALLS: Final = (
    "reuse",
    "around",
    "retry",
    "on_failure",
    "cache",
    "durable",
    "timeout",
    "total_timeout",
    "expires",
    "idempotency",
    "node_lost",
)


class AppKeys:
    """The part of an app that its functions know. A decorator's keys have it under `APP`."""

    def __init__(self, name: str, *, deployed: bool = False) -> None:
        self.name = name
        self.deployed = deployed

    @property
    def calls_by_name(self) -> bool:
        """Whether `submit` goes by name. It also does so inside a call by name of this app."""
        return self.deployed or (DEPLOYED in os.environ and os.getenv(APP_VARIABLE) == self.name)

    def merged(self, keys: Mapping[str, Any], given: dict[str, Any]) -> dict[str, Any]:
        """Return keys with others on top. None removes a key, and a name gets the app's prefix."""
        if name := given.get("name"):
            given = given | {"name": f"{self.name}-{name}"[:_NAME_CHARS]}
        return _merged(keys, given)

    def of_server(self, defaults: dict[str, Any], given: dict[str, Any]) -> dict[str, Any]:
        """Return the keys of a server, which doesn't get the defaults for single calls."""
        shared = {key: each for key, each in defaults.items() if not key.startswith(_OF_CALLS)}
        return self.merged(shared, given)

    def completed(self, keys: dict[str, Any]) -> dict[str, Any]:
        """Return the keys of a spec, once no more options can follow."""
        if keys.get("durable") and isinstance(keys.get("placement"), Mapping):
            keys = _merged(keys, {"placement": {"pool": None}})  # that default is for its children
        resources, placement = keys.get("resources"), keys.get("placement")
        has_pool = isinstance(placement, Mapping) and placement.get("pool")
        has_gpu = isinstance(resources, Mapping) and resources.get("gpu")
        is_server = "serve" in (keys.get("trigger") or ())
        can_reuse = not (
            has_gpu or has_pool or is_server or keys.get("pool") or keys.get("interactive")
        )
        own = {"labels": {APP: self.name}, "environment": {APP_VARIABLE: self.name}}
        return _merged(own | ({"reuse": True} if can_reuse else {}), keys)


def _merged(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    merged = dict(old)
    for key, value in new.items():
        if value is None:
            merged.pop(key, None)
        elif isinstance(value, Mapping) and isinstance(old.get(key), Mapping):
            merged[key] = _merged(old[key], value)
        else:
            merged[key] = value
    return merged
