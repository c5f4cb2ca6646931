"""A project's settings for uv, as a client describes them for the installer.

They travel as JSON, because a Ray worker may have Python 3.10, which can't read TOML.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

INDEX_SETTINGS: Final = frozenset(
    (
        *("index", "index-url", "extra-index-url", "find-links", "no-index", "index-strategy"),
        "allow-insecure-host",
    )
)
Table = Mapping[str, Any]


class InstallSettings(NamedTuple):
    """The contents of the file that `SETTINGS` names. Stored jobs contain it.

    Each item of `required` and `optional` is a `pyproject.toml` with some dependencies of a local
    project, and with their sources. `optional` has the packages that `requirements.txt` lists too.
    """

    uv: Table = {}  # a `uv.toml`
    required: Sequence[Table] = ()
    optional: Sequence[Table] = ()
    local_names: Sequence[str] = ()  # these packages are sent as files, so no index supplies them


def settings_text(settings: InstallSettings) -> str:
    """Return the text of the file, or "" if the job needs none."""
    given = {key: value for key, value in settings._asdict().items() if value}
    return json.dumps(given, sort_keys=True) if given else ""


def settings_in(text: str) -> InstallSettings:
    """Return the settings in that text, without the keys of later releases."""
    given = json.loads(text or "{}")
    return InstallSettings(**{key: given[key] for key in InstallSettings._fields if key in given})


def toml_text(table: Table) -> str:
    """Return a table of JSON values as a TOML file."""
    return "\n".join(_toml_pairs(table))


def _toml_pairs(table: Table) -> list[str]:
    return [f"{_toml_value(key)} = {_toml_value(value)}" for key, value in table.items()]


def _toml_value(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(_toml_pairs(value)) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_toml_value, value)) + "]"
    return json.dumps(value, ensure_ascii=False)
