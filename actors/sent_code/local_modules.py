"""Finds the user's own modules that a `Code` imports, which another machine doesn't have."""

from __future__ import annotations

import ast
import importlib.util
import sys
import warnings
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from actors.sent_code.code import Code, Defined, Imported
from actors.sent_code.syntax import imported_modules, parsed

_EVERYWHERE: Final = sys.stdlib_module_names | {"__main__", "actors", "jobd"}
_INSTALLED: Final = frozenset({"site-packages", "dist-packages"})


def local_modules(code: Code) -> list[Path]:
    """Return the files of top-level modules and the folders of packages, with those they import."""
    names = []
    for step in code.steps:
        if isinstance(step, Imported):
            names.append(step.module)
        elif isinstance(step, Defined):
            names += imported_modules(parsed(step.source))
    found: list[Path] = []
    seen = set(_EVERYWHERE)
    for name in names:  # the list grows
        if (top := name.partition(".")[0]) not in seen:
            seen.add(top)
            for path in _own_paths(top):
                found.append(path)
                names += _imported_by(path)
    return sorted(found)


def _own_paths(name: str) -> list[Path]:
    try:
        spec = importlib.util.find_spec(name)
    except (ImportError, ValueError):
        return []
    if spec is None:
        return []
    places = spec.submodule_search_locations or ([spec.origin] if spec.origin else [])
    paths = [Path(place).absolute() for place in places]
    return [path for path in paths if path.exists() and _INSTALLED.isdisjoint(path.parts)]


def _imported_by(path: Path) -> Iterator[str]:
    for file in path.rglob("*.py") if path.is_dir() else [path]:
        try:
            with warnings.catch_warnings(action="ignore"):
                tree = ast.parse(file.read_bytes())
        except (OSError, SyntaxError, ValueError):
            continue  # Python can't import it either, or it is compiled
        yield from imported_modules(tree)
