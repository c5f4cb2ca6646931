"""The keys that an app adds to the specs of its functions, servers and schedules."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Mapping
from functools import reduce
from typing import Any, Final

from actors.core.python.app_check import other_app_name
from actors.core.python.app_name import APP
from actors.core.python.variables import APP_ENTRY, APP_SETTINGS, DEPLOYED
from jobd.functions.merged_options import merged_options
from jobd.notices import ignored_by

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
_OF_RETRIES: Final = frozenset(("retry", "retry_for"))
_declared_names: Final = dict[str, str]()  # of all apps in this process, with their modules


class AppKeys:
    """The part of an app that its functions know. A decorator's keys have it under `APP`.

    `members` has the keys that each function and class has been given, by its `member_name`.
    `place` names the module that has created the app, and its position among that module's apps.
    """

    def __init__(self, name: str, *, deployed: bool = False) -> None:
        self.declared_name = name
        self.deployed = deployed
        self.members: dict[str, dict[str, Any]] = {}
        module = _name_in_job(sys._getframe(2).f_globals.get("__name__", ""))  # that calls `App`
        _declared_names[name] = module
        siblings = [each for each, its in _declared_names.items() if its == module]
        self.place = f"{module}:{siblings.index(name)}"

    @property
    def name(self) -> str:
        """The app's name. In a job of a stored version, that is the name of the stored app."""
        return os.environ[APP_VARIABLE] if self.is_running else self.declared_name

    @property
    def is_running(self) -> bool:
        """Whether this process is a job of a stored version of this app, under whichever name."""
        entry, settings = os.getenv(APP_ENTRY), os.getenv(APP_SETTINGS, "")
        if not (entry or settings) or not (stored := os.getenv(APP_VARIABLE)):
            return False
        if stored in _declared_names:
            return stored == self.declared_name
        if entry:
            return entry in self.members
        from jobd.functions.app_settings import unpacked  # the job is still importing its code

        return any(each.get(APP) == self.place for each in unpacked(settings).values())

    def as_stored(
        self, member: Any, keys: dict[str, Any], options: Iterable[dict[str, Any]] = ()
    ) -> dict[str, Any]:
        """Return the keys of a function or a class, which has had `options`, for its own job."""
        if not self.is_running:
            return keys
        from jobd.functions import app_settings

        settings = app_settings.unpacked(text) if (text := os.getenv(APP_SETTINGS)) else {}
        own = self.members.get(name := member_name(member), {})
        if name in settings:
            keys = app_settings.with_local_files(settings[name], keys)
        elif own and app_settings.DEFAULTS in settings:  # the deploy hasn't imported it
            merge = self.of_server if isinstance(member, type) else self.of_function
            keys = app_settings.with_local_files(merge(settings[app_settings.DEFAULTS], own), keys)
        elif "name" in own:
            keys = self.merged(keys, {"name": own["name"]})
        keys = reduce(self.merged, options, keys)
        return app_settings.with_settings(keys, settings) if settings else keys

    @property
    def calls_by_name(self) -> bool:
        """Whether `submit` goes by name. It also does so inside a call by name of this app."""
        return self.deployed or (DEPLOYED in os.environ and self.has_this_job)

    @property
    def has_this_job(self) -> bool:
        """Whether this process is a job of the app."""
        return os.getenv(APP_VARIABLE) == self.name

    def merged(self, keys: Mapping[str, Any], given: dict[str, Any]) -> dict[str, Any]:
        """Return keys with others on top. None removes a key, and a name gets the app's prefix."""
        if name := given.get("name"):
            given = given | {"name": f"{self.name}-{name}"[:_NAME_CHARS]}
        return merged_options(keys, given)

    def of_function(self, defaults: dict[str, Any], given: dict[str, Any]) -> dict[str, Any]:
        """Return the keys of a function, which needn't use the app's settings for retries."""
        keys = self.merged(defaults, given)
        retry = keys.get("retry") or {}
        has_attempts = not isinstance(retry, Mapping) or "max_attempts" in retry
        if has_attempts or _OF_RETRIES & given.keys() or not _OF_RETRIES & keys.keys():
            return keys
        return keys | {"ignore": sorted(ignored_by(keys) | {"retry_without_attempts"})}

    def of_server(self, defaults: dict[str, Any], given: dict[str, Any]) -> dict[str, Any]:
        """Return the keys of a server, which doesn't get the defaults for single calls."""
        shared = {key: each for key, each in defaults.items() if not key.startswith(_OF_CALLS)}
        return self.merged(shared, given)

    def completed(self, keys: dict[str, Any]) -> dict[str, Any]:
        """Return the keys of a spec, once no more options can follow."""
        if keys.get("durable") and isinstance(keys.get("placement"), Mapping):
            # The default pool is for its children.
            keys = merged_options(keys, {"placement": {"pool": None}})
        resources, placement = keys.get("resources"), keys.get("placement")
        has_pool = isinstance(placement, Mapping) and placement.get("pool")
        has_gpu = isinstance(resources, Mapping) and resources.get("gpu")
        is_server = "serve" in (keys.get("trigger") or ())
        can_reuse = not (
            has_gpu or has_pool or is_server or keys.get("pool") or keys.get("interactive")
        )
        own = {"labels": {APP: self.name}, "environment": {APP_VARIABLE: self.name}}
        return merged_options(own | ({"reuse": True} if can_reuse else {}), keys)


def member_name(member: Any) -> str:
    """Return `MODULE:NAME` of a function or a class, as it is in a job."""
    return f"{_name_in_job(member.__module__)}:{member.__name__}"


def _name_in_job(module: str) -> str:
    if module == "__main__":
        module = os.path.basename(getattr(sys.modules[module], "__file__", "")).removesuffix(".py")  # noqa: PTH119
    return module


def import_warning() -> str:
    """Return a warning if a check has imported its app under another name, or else ""."""
    if not _declared_names or (stored := os.getenv(APP_VARIABLE)) in _declared_names:
        return ""
    return other_app_name(_declared_names, stored).message
