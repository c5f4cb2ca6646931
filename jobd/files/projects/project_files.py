"""Read the files that describe a Python project. All functions raise InvalidInput."""

from __future__ import annotations

import re
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Any

from actors.core.python.distributions import name_of
from actors.core.text.decoding import decoded
from actors.errors import InvalidInput


def read_text(file: Path) -> str:
    """Return the text of a file."""
    try:
        return decoded(file.read_bytes())
    except (OSError, UnicodeDecodeError) as error:
        raise InvalidInput(f"{file} can't be read: {error}") from None


def read_toml(file: Path) -> dict[str, Any]:
    """Return the tables of a file. Don't change them, because they are cached."""
    text = read_text(file)
    try:
        return _parsed(text)
    except ValueError as error:
        raise InvalidInput(f"{file} is not TOML: {error}") from None


@lru_cache(maxsize=32)
def _parsed(text: str) -> dict[str, Any]:
    import tomllib  # many projects have only a requirements.txt

    return tomllib.loads(text)


def tables_of(folder: Path) -> dict[str, Any]:
    """Return the tables of a folder's `pyproject.toml`, which may be missing."""
    file = folder / "pyproject.toml"
    return read_toml(file) if file.is_file() else {}


def table_of(folder: Path, *keys: str) -> dict[str, Any]:
    """Return one of those tables, such as `tool.uv`, which may be missing too."""
    table = tables_of(folder)
    for key in keys:
        table = table.get(key, {})
        if not isinstance(table, dict):
            raise InvalidInput(f"`{key}` in {folder / 'pyproject.toml'} must be a table")
    return table


def tables_in(value: object) -> list[dict[str, Any]]:
    """Return the tables of a setting that has one table or a list. uv rejects other values."""
    items = value if isinstance(value, list) else [value]
    return [item for item in items if isinstance(item, dict)]


def project_name(folder: Path) -> str:
    """Return the normal form of a project's name, or "" if only a build can tell it."""
    if name := table_of(folder, "project").get("name"):
        return name_of(str(name))
    if not (setup := folder / "setup.py").is_file():
        return ""
    found = re.search(rb"""\bsetup\(\s*name\s*=\s*["']([\w.-]+)["']\s*[,)]""", setup.read_bytes())
    return name_of(found[1].decode()) if found else ""


def workspace_root(folder: Path) -> Path:
    """Return the top of the uv workspace that a project belongs to, or else its own folder."""
    for parent in folder.parents:
        if (parent / "pyproject.toml").is_file():
            with suppress(InvalidInput):  # a broken file above a project isn't its concern
                if folder in workspace_members(parent):
                    return parent
    return folder


def workspace_members(root: Path) -> list[Path]:
    """Return the projects of a workspace, beginning with its root."""
    from glob import glob

    workspace = table_of(root, "tool", "uv", "workspace")

    def matching(key: str) -> set[Path]:
        paths = []
        for pattern in map(str, workspace.get(key, ())):
            # `Path.glob` refuses some patterns that uv accepts, such as ".".
            paths += glob(pattern, root_dir=root, recursive=True)  # noqa: PTH207
        return {(root / path).resolve() for path in paths}

    members = sorted(matching("members") - matching("exclude"))
    return [root, *(member for member in members if (member / "pyproject.toml").is_file())]
