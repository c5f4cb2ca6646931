"""The settings of a stored version, which its jobs use for their children and classes.

A node imports an app without the variables of the machine that deployed it, so the same code may
declare other settings there. The stored settings therefore travel with each job, in a variable.
Paths of local files are left out, because a job has its own copies of those files.
"""

from __future__ import annotations

import base64
import zlib
from collections.abc import Mapping
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

import msgspec

from actors.core.python.app_name import APP
from actors.core.python.variables import APP_SETTINGS
from jobd.client.durations import with_durations
from jobd.client.json_value import json_of
from jobd.functions.env_file import with_env_file

Settings = dict[str, dict[str, Any]]  # the keys of each function and class, by its `member_name`
DEFAULTS: Final = ""  # the entry with the app's own keys


def portable(keys: dict[str, Any], root: Path) -> dict[str, Any]:
    """Return a decorator's keys as they are stored. Raises InvalidInput."""
    keys = with_env_file(with_durations(keys), root, lambda _: None)
    stored = {key: each for key, each in keys.items() if key not in (APP, "project", "files")}
    stored |= {APP: keys[APP].place} if APP in keys else {}
    files = _files(keys, are_local=False)
    return stored | ({"files": files} if files else {})


def with_local_files(stored: dict[str, Any], local: dict[str, Any]) -> dict[str, Any]:
    """Return stored keys with the paths that this process has declared."""
    keys = stored | {key: local[key] for key in (APP, "project") if key in local}
    files = [*_files(local, are_local=True), *_files(stored, are_local=False)]
    return keys | ({"files": files} if files or "files" in local else {})


def _files(keys: dict[str, Any], *, are_local: bool) -> list[Any]:
    files = keys.get("files") or ()
    return [e for e in files if (not isinstance(e, Mapping) or "source" in e) == are_local]


def with_settings(keys: dict[str, Any], settings: Settings) -> dict[str, Any]:
    """Return keys with the variable. An isolated job learns only of other isolated jobs."""
    if keys.get("isolated"):
        settings = {name: each for name, each in settings.items() if each.get("isolated")}
    variable = {APP_SETTINGS: packed(settings)}
    return keys | {"environment": {**(keys.get("environment") or {}), **variable}}


def packed(settings: Settings) -> str:
    """Return the value of the variable."""
    return base64.b64encode(zlib.compress(json_of(settings))).decode()


@lru_cache(maxsize=1)
def unpacked(variable: str) -> Settings:
    """Return the settings in the variable. They must not be changed."""
    return msgspec.json.decode(zlib.decompress(base64.b64decode(variable)), type=Settings)
