"""The local projects among a command's files. A client describes them for the installer."""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

BUILD_FILES: Final = ("pyproject.toml", "setup.py", "setup.cfg")


class LocalProject(NamedTuple):
    """A folder whose modules the command can import. Stored jobs contain this type."""

    path: str  # from the working directory
    is_package: bool = False  # it is installed as by `pip install -e`
    # If only a build can list its dependencies: the file to build, and a digest of its inputs.
    declared_in: str = ""
    digest: str = ""
    extras: Sequence[str] = ()  # to add to those dependencies
    is_optional: bool = False  # the job can run without them, because it has a list of its own


def projects_text(projects: Iterable[LocalProject]) -> str:
    """Return the value of the variable `LOCAL_PROJECTS`."""
    return json.dumps(list(projects), separators=(",", ":"))


def projects_in(text: str) -> list[LocalProject]:
    """Return the projects in that variable, without later releases' fields. Raises ValueError."""
    try:
        return [LocalProject(*each[: len(LocalProject._fields)]) for each in json.loads(text)]
    except (TypeError, KeyError, RecursionError):
        raise ValueError(f"{text[:100]!r} is not a list of projects") from None
